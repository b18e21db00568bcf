# Tests of the alerts that take a day to fire. They are separate from rules_test.yml, whose
# one-minute evaluation interval would make them slow.

rule_files: [rules.yml]
evaluation_interval: 30m

tests:
  - name: an override that nobody lifted
    interval: 5m
    input_series:
      - series: rrdns_node_override{job="rrdns", instance="ns1:9353", node="server1", role="primary", address="192.0.2.11", port="25", state="down"}
        values: 1x320
    alert_rule_test:
      - {eval_time: 23h, alertname: RrdnsOverrideForgotten, exp_alerts: []}
      - eval_time: 25h
        alertname: RrdnsOverrideForgotten
        exp_alerts:
          - exp_labels: {severity: ticket, job: rrdns, instance: "ns1:9353", node: server1, role: primary, address: 192.0.2.11, port: "25", state: down}
            exp_annotations:
              summary: "server1 (192.0.2.11) has been forced down for a day"
              description: "`rrdns status` shows the override and its reason. `rrdns node undrain server1` ends a drain on all peers; `rrdns node auto server1` clears an override only on one server or its cluster. An override that is set with --for 2h expires automatically."
              runbook: docs/operations.md#drain-a-node

  - name: a drain by the agent that nobody ended
    interval: 5m
    input_series:
      - series: rrdns_check_failed{job="rrdns", instance="ns1:9353", node="server1", role="primary", address="192.0.2.11", port="25", check="agent", reason="agent_drain"}
        values: 1x300
    alert_rule_test:
      - {eval_time: 23h, alertname: RrdnsAgentDrainForgotten, exp_alerts: []}
      - eval_time: 24h10m
        alertname: RrdnsAgentDrainForgotten
        exp_alerts:
          - exp_labels: {severity: ticket, job: rrdns, instance: "ns1:9353", node: server1, role: primary, address: 192.0.2.11, port: "25", check: agent, reason: agent_drain}
            exp_annotations:
              summary: "server1 (192.0.2.11) has been drained by its agent for a day"
              description: "If the maintenance is over, remove the agent's drain file on the node."
              runbook: docs/agent.md#drain-a-node

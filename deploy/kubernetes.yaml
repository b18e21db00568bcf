# rrdns as two name servers, ns1 and ns2. Edit the lines marked CHANGE, and then run:
#
#   head -c 32 /dev/urandom | base64 | kubectl create secret generic rrdns --from-file=peers.key=/dev/stdin
#   kubectl apply -f kubernetes.yaml
apiVersion: v1
kind: ConfigMap
metadata: {name: rrdns}
data:
  # CHANGE: your configuration. Keep `server`, `health.helo` and `peers.secret_file`.
  rrdns.yaml: |
    server:
      http: "0.0.0.0:9353"
      watch: true                # applies edits of this ConfigMap, and of the Secret
      udp_workers: 2             # `auto` counts the machine's cores, not a CPU limit
    health:
      helo: ns1.example.com      # the pod's own name is not in the public DNS
    nodes: {filter1: 192.0.2.11, filter2: 192.0.2.21, filter3: 192.0.2.31}
    zones:
      example.com:
        nameservers: {ns1: 198.51.100.53, ns2: 203.0.113.53}
        hosts: {mx1: {role: primary}, mx2: {role: primary}, mx3: {role: primary}, mx4: {role: primary}}
    peers: {servers: [198.51.100.53, 203.0.113.53], secret_file: /etc/rrdns-secret/peers.key}
    profiles:
      default:
        nameservers: [ns1.example.com, ns2.example.com]
        mx: [10 mx1.example.com, 20 mx2.example.com, 30 mx3.example.com, 40 mx4.example.com]
    domains:
      - file: domains.txt
  domains.txt: |
    customer.test
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: rrdns}
spec:
  serviceName: rrdns
  replicas: 2
  podManagementPolicy: Parallel  # ns2 must start even if ns1 cannot
  # The pause between the two pods' updates: a cloud's load balancer can take minutes to use a new
  # pod. With Parallel, Kubernetes before 1.34 ignores it. There, add the line
  #   updateStrategy: {type: OnDelete, rollingUpdate: null}
  # After each `kubectl apply` that changes the pods, delete rrdns-1, and delete rrdns-0 once ns2's
  # address answers again. Skip `kubectl rollout status`.
  minReadySeconds: 300
  selector: {matchLabels: {app: rrdns}}
  template:
    metadata: {labels: {app: rrdns}}
    spec:
      automountServiceAccountToken: false
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: DoNotSchedule
          labelSelector: {matchLabels: {app: rrdns}}
      securityContext:
        runAsNonRoot: true
        runAsUser: 10053
        runAsGroup: 10053
        fsGroup: 10053
        fsGroupChangePolicy: OnRootMismatch  # or each start opens the private keys to the group
        seccompProfile: {type: RuntimeDefault}
        sysctls: [{name: net.ipv4.ip_unprivileged_port_start, value: "53"}]
      containers:
        - name: rrdns
          image: registry.example.com/rrdns:VERSION  # CHANGE: the image that you built and pushed
          ports:
            - {name: dns, containerPort: 53, protocol: UDP}
            - {name: dns-tcp, containerPort: 53}
            - {name: http, containerPort: 9353}
          # Only paces updates: the Services also publish a pod that is not ready.
          readinessProbe: {httpGet: {path: /readyz, port: http}, periodSeconds: 2}
          # /healthz also fails for a missing DNSSEC key, which a restart cannot repair.
          livenessProbe: {httpGet: {path: /metrics, port: http}, timeoutSeconds: 9, failureThreshold: 4}
          startupProbe: {httpGet: {path: /metrics, port: http}, periodSeconds: 2, failureThreshold: 300}
          resources: {requests: {cpu: 100m, memory: 256Mi}}
          securityContext:
            readOnlyRootFilesystem: true
            allowPrivilegeEscalation: false
            capabilities: {drop: [ALL]}
          volumeMounts:  # a mount with subPath would get no updates
            - {name: config, mountPath: /etc/rrdns, readOnly: true}
            - {name: secret, mountPath: /etc/rrdns-secret, readOnly: true}
            - {name: run, mountPath: /run/rrdns}
            - {name: state, mountPath: /var/lib/rrdns}
      volumes:
        - {name: config, configMap: {name: rrdns}}
        - {name: secret, secret: {secretName: rrdns, defaultMode: 0440}}
        - {name: run, emptyDir: {}}
  volumeClaimTemplates:
    - metadata: {name: state}
      spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: rrdns}
spec: {maxUnavailable: 1, selector: {matchLabels: {app: rrdns}}}
---
# Names the pods for Prometheus: rrdns-0.rrdns.NAMESPACE.svc and rrdns-1.rrdns.NAMESPACE.svc.
apiVersion: v1
kind: Service
metadata: {name: rrdns}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app: rrdns}
  ports: [{name: http, port: 9353}]
---
# Each pod must reach both public addresses, including its own, or it reports a silent peer.
# Each Service needs an address of its own, for both UDP and TCP. Do not use k3s's ServiceLB.
# By its documentation, the AWS Load Balancer Controller needs this annotation on both (not tried):
#   service.beta.kubernetes.io/aws-load-balancer-enable-tcp-udp-listener: "true"
apiVersion: v1
kind: Service
metadata: {name: rrdns-ns1}  # CHANGE: give it ns1's address, in your load balancer's way
spec:
  type: LoadBalancer
  externalTrafficPolicy: Local    # or all resolvers share one rate limit
  publishNotReadyAddresses: true  # or one list that has never loaded stops the MX names
  selector: {statefulset.kubernetes.io/pod-name: rrdns-0}
  ports: [{name: dns, port: 53, protocol: UDP}, {name: dns-tcp, port: 53}]
---
apiVersion: v1
kind: Service
metadata: {name: rrdns-ns2}  # CHANGE: give it ns2's address
spec:
  type: LoadBalancer
  externalTrafficPolicy: Local
  publishNotReadyAddresses: true
  selector: {statefulset.kubernetes.io/pod-name: rrdns-1}
  ports: [{name: dns, port: 53, protocol: UDP}, {name: dns-tcp, port: 53}]
---
# Port 9353 has no login, and lists your customers. Not every network plugin enforces a policy.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: rrdns}
spec:
  podSelector: {matchLabels: {app: rrdns}}
  ingress:
    - ports: [{port: 53, protocol: UDP}, {port: 53}]
    - ports: [{port: 9353}]
      from:  # CHANGE: your Prometheus's namespace
        - namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: monitoring}}

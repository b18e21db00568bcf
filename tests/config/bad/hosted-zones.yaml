nodes:
  server1: {primary: 192.0.2.11, secondary: 192.0.2.12}
  server2: {primary: 192.0.2.21, secondary: 192.0.2.22}
zones:
  example.com:
    nameservers: {ns1: 198.51.100.53, ns2: 203.0.113.53}
    hosts:
      mx1: {role: primary}
      mx2: {role: secondary}
profiles:
  default:
    nameservers: [ns1.example.com., ns2.example.com.]
    mx: ["10 mx1.example.com.", "20 mx2.example.com."]
    records:
      autoconfig: {type: A, value: 192.0.2.7}
domains:
  - {profile: default, names: [listed.test]}
  - {profile: default, zone_files: "hosted-zones/*.zone"}
  - {profile: default, zone_files: "no-such-directory/*.zone"}

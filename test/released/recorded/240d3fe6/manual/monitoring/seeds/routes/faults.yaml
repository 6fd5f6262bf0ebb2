# seeds/routes/faults.yaml
id: faults
match: { severity: [critical] }
sinks: [ops]
faults: true
fault_severity: [critical, warning]

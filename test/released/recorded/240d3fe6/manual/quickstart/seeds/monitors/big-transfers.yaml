# seeds/monitors/big-transfers.yaml
id: big-transfers
network: local
selector:
  kind: event
  address: ["0x5FbDB2315678afecb367f032d93F642f64180aa3"]
  event: event Transfer(address indexed from, address indexed to, uint256 value)
predicate: args.value >= units('1000000', 6)
sinks: [terminal]

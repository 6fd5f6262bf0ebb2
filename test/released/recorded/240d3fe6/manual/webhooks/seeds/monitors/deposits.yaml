# seeds/monitors/deposits.yaml
id: deposits
network: eth
selector:
  kind: event
  address: ["0xA0b86991c6218b36c1d19D4a2e9Eb0cE3606eB48"]
  event: event Transfer(address indexed from, address indexed to, uint256 value)
  args: { to: { list: customers } }
  include: [payment]
predicate: has(payment) && !(has(payment.from) && payment.from in list("customers"))
sinks: [ledger]

# seeds/monitors/large-usdc.yaml
id: large-usdc
network: eth
selector:
  kind: event
  address: "0xA0b86991c6218b36c1d19D4a2e9Eb0cE3606eB48"
  event: event Transfer(address indexed from, address indexed to, uint256 value)
predicate: args.value >= units('1000000', 6)
gate: { type: max_once, window: 10m, by: args.from }
title: Large USDC transfer
message: "{{ event.args.from }} sent {{ event.args.value | units(6) }} USDC"
sinks: [console]

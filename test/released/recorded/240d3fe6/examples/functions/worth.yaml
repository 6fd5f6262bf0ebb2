id: million-dollar-transfer
network: mainnet
sinks: [alerts]
selector:
  kind: event
  address: "0x1111111111111111111111111111111111111111"
  event: event Transfer(address indexed from, address indexed to, uint256 value)
  reads:
    usd: { plugin: worth, args: [$address, $args.value] }
predicate: args.value > 0 && reads.usd > 1000000

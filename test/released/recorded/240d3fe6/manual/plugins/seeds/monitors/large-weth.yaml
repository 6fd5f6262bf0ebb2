# seeds/monitors/large-weth.yaml
id: large-weth
network: eth
selector:
  kind: event
  address: "0xC02aaA39b223FE8D0A0e5C4F27eAD9083C756Cc2"
  event: event Transfer(address indexed from, address indexed to, uint256 value)
  reads:
    usd: { plugin: worth, args: [$address, $args.value] }
predicate: reads.usd >= 1000000
sinks: [desk]

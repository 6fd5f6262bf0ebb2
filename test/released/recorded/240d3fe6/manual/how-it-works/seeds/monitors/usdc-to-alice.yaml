# seeds/monitors/usdc-to-alice.yaml
id: usdc-to-alice
network: eth
selector:
  kind: event
  address: ["0xA0b86991c6218b36c1d19D4a2e9Eb0cE3606eB48"]
  event: event Transfer(address indexed from, address indexed to, uint256 value)
  args: { to: "0x70997970C51812dc3A010C7d01b50e0d17dc79C8" }
sinks: [my-app]

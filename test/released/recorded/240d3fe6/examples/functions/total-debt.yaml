id: debt-above-ceiling
network: mainnet
sinks: [alerts]
selector:
  kind: state
  every: 1
  reads:
    debt: { plugin: totalDebt, args: ["0x2222222222222222222222222222222222222222"] }
    ceiling:
      address: "0x2222222222222222222222222222222222222222"
      function: function ceiling() view returns (uint256)
predicate: reads.debt > reads.ceiling
gate: { type: edge }

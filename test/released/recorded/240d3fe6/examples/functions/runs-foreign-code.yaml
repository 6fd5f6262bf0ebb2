id: safe-runs-foreign-code
network: mainnet
sinks: [alerts]
selector:
  kind: call
  depth: any
  address: "0x1313131313131313131313131313131313131313"
  function: function execTransaction(address to, uint256 value, bytes data, uint8 operation,
    uint256, uint256, uint256, address, address, bytes)
  reads:
    foreign: { plugin: runsForeignCode, args: [$args.to, $args.data] }
predicate: status == 'success' && args.operation == 1 && reads.foreign

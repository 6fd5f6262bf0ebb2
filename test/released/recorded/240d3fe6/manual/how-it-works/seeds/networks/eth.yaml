# seeds/networks/eth.yaml
id: eth
module: evm-rpc
config: { chain_id: 1, url: "env:RPC_URL", confirmations: 2 }

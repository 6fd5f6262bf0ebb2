import { parseAbi } from "viem"
import { evmFunction } from "blockwatcher/plugins/evm-rpc"

const abi = parseAbi([
  "function count() view returns (uint256)",
  "function loans(uint256 index) view returns (address)",
  "function debt() view returns (uint256)",
])

/** The debt of all loans in a registry. */
export default evmFunction({
  signature: "function totalDebt(address registry) returns (uint256)",
  run: async ([registry], { client }) => {
    const count = await client.readContract({ abi, address: registry, functionName: "count" })
    const debtAt = async (index: bigint) => {
      const loan = await client.readContract({ abi, address: registry, functionName: "loans", args: [index] })
      return client.readContract({ abi, address: loan, functionName: "debt" })
    }
    // Reads that start together share requests.
    const debts = await Promise.all(Array.from({ length: Number(count) }, (_, index) => debtAt(BigInt(index))))
    return debts.reduce((sum, debt) => sum + debt, 0n)
  },
})

import type { Intercept } from "./rpc-proxy.ts"

/** The error with which geth refuses history that it has pruned. */
const PRUNED = { error: { code: 4444, message: "pruned history unavailable" } }

/** Makes a node lack the logs and receipts before a block. It answers with the rest if it `isSilent`, and else refuses. */
export const prunedBefore =
  (first: number, isSilent: boolean): Intercept =>
  async ({ method, params }, forward) => {
    const answer = await forward()
    if (!/Logs$|Receipts?$/.test(method) || answer.result == null) return answer
    const items: ReadonlyArray<{ readonly blockNumber: string }> = [answer.result].flat()
    const kept = items.filter(({ blockNumber }) => Number(blockNumber) >= first)
    if (kept.length === items.length && !(Number(params[0].fromBlock) < first)) return answer
    return isSilent ? { result: method === "eth_getLogs" ? kept : null } : PRUNED
  }

/* An address without code may be that of a contract which is deployed later. A Safe, for example, can get funds before. */
import { Effect } from "effect"
import { bisectEffect } from "../../../../core/base/bisect.ts"
import type { Refresh } from "../../../../core/plugin/index.ts"
import { headersOrNull } from "../reading/gaps.ts"
import { readState } from "../reading/state/reader.ts"
import type { Nodes } from "../rpc/nodes.ts"
import { stateRequest } from "../selectors/reads/request.ts"
import type { Contract } from "./contract.ts"
import { type Memory, readMemory } from "./memory.ts"
import { retryTransient } from "../reading/retry.ts"

const isAccount = ({ facts }: Contract): boolean => facts.kinds.includes("account")

/** Whether an address is known to have sent a transaction. No contract can then be deployed there. */
const hasSent = (nodes: Nodes, address: string) =>
  Effect.flatMap(nodes.preferred, ({ client }) =>
    retryTransient(client.call({ method: "eth_getTransactionCount", params: [address.toLowerCase(), "latest"] })),
  ).pipe(Effect.match({ onSuccess: (nonce) => Number(nonce) > 0, onFailure: () => false }))

/** Lists the accounts that may become contracts. One that was listed stays so, which spares its monitor a replacement. */
export const findUndeployed = (nodes: Nodes, contracts: ReadonlyArray<Contract>, memory: Memory | undefined) =>
  Effect.filter(
    contracts.filter(isAccount).map(({ address }) => address),
    (address) =>
      memory?.undeployed.includes(address)
        ? Effect.succeed(true)
        : Effect.map(hasSent(nodes, address), (sent) => !sent),
  )

/**
 * Finds the first block in which an account of the last inspection became a contract; undefined if none did. If the
 * nodes cannot tell, it gives an earlier block, so that no change is passed over.
 *
 * @param contracts the inspected address, and then its controllers
 */
export const findDeployment = Effect.fnUntraced(function* (
  nodes: Nodes,
  contracts: ReadonlyArray<Contract>,
  refresh: Refresh,
  head: number,
) {
  // Unlike `recall`, this keeps the head of an old inspection.
  const memory = readMemory(refresh.memory)
  if (memory === null) return undefined
  const ownAccount = memory.kinds.includes("account") ? [contracts[0]!.address] : []
  const undeployed = memory.knowsUndeployed ? memory.undeployed : ownAccount
  const requests = contracts
    .filter((contract) => undeployed.includes(contract.address) && !isAccount(contract))
    .map(({ address }) => stateRequest("code", address.toLowerCase(), ""))
  if (requests.length === 0) return undefined
  let lastWithout = Math.min(head, memory.heads[0]?.number ?? head)
  const hasCodeAt = Effect.fnUntraced(function* (number: number) {
    const [header] = yield* nodes.use((node) => headersOrNull(node, [number]))
    if (header == null) return false
    const { answers } = yield* readState(nodes, header, requests)
    const sizes = requests.map(({ key }) => Number(answers.get(key) ?? NaN))
    if (sizes.every((size) => size === 0)) lastWithout = number
    return sizes.some((size) => size > 0)
  })
  // Nodes lack old state first, so the search goes on above a block that they cannot read.
  const first = yield* bisectEffect(lastWithout, head, (number) => Effect.orElseSucceed(hasCodeAt(number), () => false))
  return first === lastWithout + 1 ? first : lastWithout
})

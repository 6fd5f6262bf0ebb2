import { Effect, Result } from "effect"
import type { Interest, JsonObject, Located, SourceError, Subject } from "../../../core/plugin/index.ts"
import { firstFew, formatCount } from "../../../core/plugin/index.ts"
import { type Nodes, orUnavailable, type RpcClient } from "../../shared/json-rpc/index.ts"
import { isSignature } from "./address.ts"
import { type Change, readCount, readList, readObject } from "./block.ts"
import { conditionsOf, directionOf, valueOf } from "./events.ts"
import { getBlock, headerUpTo } from "./rpc.ts"
import { listedBy, type Selector } from "./selector.ts"

const DESCRIBED_CHANGES = 5

export const NO_SIGNATURE = { _tag: "Malformed", expected: "a signature: 64 bytes in base58" } as const
export const UNKNOWN = "No node that answered knows this transaction. It may be of another chain, dropped, or too old."
export const notFinal = (slot: number): string =>
  `The transaction is in slot ${slot}, which is not finalized yet. Ask again soon.`

export const getStatus = (client: RpcClient, signature: string) =>
  client.getWith(
    { method: "getSignatureStatuses", params: [[signature], { searchTransactionHistory: true }] },
    (answer) => {
      const [status] = readList(readObject(answer, "the answer")["value"], "the list of statuses")
      if (status == null) return null
      const { slot, err, confirmationStatus } = readObject(status, "a status")
      return {
        slot: readCount(slot, "a slot"),
        error: err == null ? null : JSON.stringify(err),
        isFinal: confirmationStatus === "finalized",
      }
    },
  )

/**
 * The status of a transaction, a final one if possible. It asks every node, because one may lag or have a short
 * history.
 */
export const findStatus = Effect.fnUntraced(function* (nodes: Nodes, signature: string) {
  const answers = yield* Effect.forEach(nodes.list, (node) =>
    Effect.result(nodes.on(node, ({ client }) => getStatus(client, signature))),
  )
  if (answers.every(Result.isFailure)) return yield* answers[0]!.failure
  const known = answers.flatMap((answer) => Result.getOrNull(answer) ?? [])
  return known.find(({ isFinal }) => isFinal) ?? known[0]
})

const wordChange = (change: Change): string => {
  const moves = `${directionOf(change) === "in" ? "rises" : "falls"} by ${valueOf(change)}`
  return change.kind === "native_balance"
    ? `The balance of ${change.address} ${moves} lamports`
    : `The token account ${change.account} (owner ${change.owner}, mint ${change.mint}) ${moves}`
}

/** Describes changes for `explain`, the nearest misses of the selector first. */
const describe = (changes: ReadonlyArray<Change>, slot: number, interest: Interest<Selector>): Array<string> => {
  const { selector } = interest
  if (selector.kind === "funds")
    return [
      `Only a transaction that lists one of ${firstFew(listedBy(selector), 5)} and changes these funds is selected.`,
    ]
  const { kind } = selector
  const conditions = conditionsOf({ ...interest, selector })
  const misses = changes
    .filter((change) => change.kind === kind)
    .map((change) => ({ change, keys: conditions.filter(({ holds }) => !holds(change, slot)).map(({ key }) => key) }))
  if (misses.length === 0) return [`It changes no ${kind === "token_balance" ? "token balance" : "balance in SOL"}.`]
  // Missing the address is further off than missing the direction or the amount.
  const distance = (keys: ReadonlyArray<string>) => keys.length + (keys.includes(conditions[0]!.key) ? 2 : 0)
  const nearest = misses.toSorted((a, b) => distance(a.keys) - distance(b.keys)).slice(0, DESCRIBED_CHANGES)
  return [
    ...nearest.map(
      ({ change, keys }) =>
        `${wordChange(change)}${keys.length === 0 ? "" : `, which misses the selector's ${firstFew(keys, keys.length)}`}.`,
    ),
    ...(misses.length > nearest.length ? [`It has ${formatCount(misses.length)} such changes in all.`] : []),
  ]
}

const absent = (reason: string): Located => ({ _tag: "Absent", reason, includes: () => false })

const FAILED = "The transaction failed, so it moved nothing but its fee. Failed transactions are not selected."

/** Finds a transaction or slot for `explain`. */
export const locate = Effect.fnUntraced(
  function* (nodes: Nodes, subject: Subject, interest: Interest<Selector>) {
    const signature = "transaction" in subject ? subject.transaction : null
    if (signature !== null && !isSignature(signature)) return NO_SIGNATURE
    const includes = (event: JsonObject) =>
      signature === null || (event["transaction"] as JsonObject | undefined)?.["hash"] === signature
    const status =
      "block" in subject
        ? { slot: subject.block, error: null, isFinal: true }
        : yield* findStatus(nodes, subject.transaction)
    if (status === undefined) return absent(UNKNOWN)
    const { slot, error, isFinal } = status
    if (!isFinal) return absent(notFinal(slot))
    const header = yield* nodes.use(({ client }) => headerUpTo(client, slot))
    if (header.slot !== slot) return absent(`Slot ${slot} was skipped: it has no block.`)
    const changes = nodes
      .use(({ client }) => getBlock(client, slot))
      .pipe(
        Effect.map((block) =>
          block.changes.filter(({ transaction }) => signature === null || transaction.signature === signature),
        ),
        orUnavailable,
      )
    const contents =
      error !== null ? Effect.succeed([FAILED]) : Effect.map(changes, (own) => describe(own, slot, interest))
    return { _tag: "Found", primary: slot, hash: header.hash, includes, contents } satisfies Located
  },
  (located): Effect.Effect<Located, SourceError> => orUnavailable(located),
)

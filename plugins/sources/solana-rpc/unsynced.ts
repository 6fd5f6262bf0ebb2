import { BigInt as BigInts, Effect } from "effect"
import { BoundedMap } from "../../../core/base/bounded-map.ts"
import type { SourceError, SourceRefused } from "../../../core/plugin/index.ts"
import { isTransient, type Nodes, type RpcFailure, unavailable } from "../../shared/json-rpc/index.ts"
import { isAssociated } from "./associated-accounts.ts"
import { type BlindSpot, untraced } from "./blind-spots.ts"
import { type Block, lamportsAt, MAX_ACCOUNTS, type TokenChange, type Transaction, transactionsOf } from "./block.ts"
import type { Routing } from "./events.ts"
import { HIGHEST_RENT, isRent, surplusAt, unsyncedPaymentIn, wrappedAt } from "./gains.ts"
import { pack, unpack } from "./recent-blocks.ts"
import { ARCHIVE_UNREACHABLE, type Fetch, untilReached } from "./rpc.ts"
import { listSlotsBefore } from "./signatures.ts"

/*
 * Credits plain SOL that was sent to an account of wrapped SOL. A validator records token balances only for transactions
 * that list a token program, so the payment need not show whose account it is. The next transaction that syncs, closes or
 * hands over the account always does. It settles the payments since the one before it, which the account's history gives.
 * Nothing is stored, so every read of that transaction gives the same events.
 */

/** The most blocks that are read for one settlement. */
const MAX_BLOCKS = 64
/**
 * How many blocks are cached. One cheap transaction can list many accounts, whose settlements would each fetch its
 * block.
 */
const KEPT_BLOCKS = 2 * MAX_BLOCKS

export interface History {
  /** The slots of an account's last transactions, or of those before one, newest first. Some may be missing. */
  readonly slotsBefore: (account: string, signature?: string) => Effect.Effect<ReadonlyArray<number>, SourceError>
  /** The block of a slot, or null if no node has it. */
  readonly block: (slot: number) => Effect.Effect<Block | null, SourceError>
}

/**
 * Returns `fallback` if a read fails for good. The network waits for a node that is down or busy, but not for history
 * that it lacks.
 */
const orElse = <A, B>(
  read: Effect.Effect<A, RpcFailure | SourceRefused>,
  fallback: B,
): Effect.Effect<A | B, SourceError> =>
  Effect.catchTag(read, "RpcFailure", (failure): Effect.Effect<B, SourceError> =>
    isTransient(failure) && failure.code !== ARCHIVE_UNREACHABLE ? unavailable(failure) : Effect.succeed(fallback),
  )

export const historyOf = (nodes: Nodes, fetch: Fetch<Block>): History => {
  const kept = new BoundedMap<number, Uint8Array>(KEPT_BLOCKS)
  return {
    slotsBefore: (account, signature) =>
      orElse(
        nodes.use(({ client }) => listSlotsBefore(client, account, signature)),
        [],
      ),
    block: Effect.fnUntraced(function* (slot) {
      const packed = kept.get(slot)
      if (packed !== undefined) return unpack(packed)
      const block = yield* orElse(
        nodes.use(({ client }) => untilReached(fetch(client, slot))),
        null,
      )
      if (block !== null) kept.set(slot, pack(block))
      return block
    }),
  }
}

const settles = ({ before, after }: Transaction, index: number): boolean => {
  const was = wrappedAt(before, index)
  const is = wrappedAt(after, index)
  return was?.owner !== is?.owner || (was !== undefined && surplusAt(after, index) < surplusAt(before, index))
}

/** What a new account wraps of the SOL that its address held. */
const prepaidAt = ({ before, after }: Transaction, index: number): bigint => {
  const { account, owner, mint } = wrappedAt(after, index)!
  const held = lamportsAt(before, index)
  const left = lamportsAt(after, index)
  // Whoever has the key of an address can take its SOL back first. An associated account has no key.
  const kept = left < held && !isAssociated(account, owner, mint) ? left : held
  return kept - BigInts.min(surplusAt(after, index), HIGHEST_RENT)
}

/** The settlements of a transaction, each as a rise by the most that it can credit. */
const settlementsIn = (transaction: Transaction): ReadonlyArray<TokenChange> => {
  const { before, after } = transaction
  return [...new Set([...(before.tokens?.keys() ?? []), ...(after.tokens?.keys() ?? [])])].flatMap((index) => {
    if (!settles(transaction, index) || isRent(surplusAt(before, index))) return []
    const was = wrappedAt(before, index)
    const is = wrappedAt(after, index)
    const { amount: _, ...holding } = (was ?? is)!
    const most = was === undefined ? prepaidAt(transaction, index) : surplusAt(before, index)
    const held = was?.amount ?? 0n
    const rise = { ...holding, transaction, index, ownerChanged: false, before: held, after: held + most }
    return most > 0n ? [{ kind: "token_balance" as const, ...rise }] : []
  })
}

/** Gives the account's earlier transactions one by one, and undefined if the next is not found. Lamports link them. */
const walkBack = ({ account, transaction, index }: TokenChange, block: Block, history: History) => {
  const ownIn = (one: Block) => transactionsOf(one).filter(({ keys }) => keys.includes(account))
  let queue = ownIn(block).filter((other) => other.index < transaction.index)
  let at = block
  let lamports = lamportsAt(transaction.before, index)
  let reads = 0
  let slots: ReadonlyArray<number> | undefined
  /** How many parent blocks are searched before the index is believed. */
  let unindexed = 0
  const links = (one: Transaction | undefined): one is Transaction =>
    one !== undefined && lamportsAt(one.after, one.keys.indexOf(account)) === lamports
  const read = (slot = -1) => (slot < 0 || reads++ >= MAX_BLOCKS ? Effect.succeed(null) : history.block(slot))
  const searchParents = Effect.fnUntraced(function* (maxReads: number) {
    while (queue.length === 0) {
      const parent = reads < maxReads ? yield* read(at.parentSlot) : null
      if (parent === null) return
      ;[at, queue] = [parent, ownIn(parent)]
    }
  })

  return Effect.gen(function* () {
    if (queue.length === 0 && slots === undefined) {
      slots = yield* history.slotsBefore(account, transaction.signature)
      // An index that lacks the settlement may also lack a hand-over just before it, which no lamports reveal.
      if (slots.length === 0) [slots, unindexed] = [yield* history.slotsBefore(account), MAX_BLOCKS / 2]
    }
    yield* searchParents(unindexed)
    if (queue.length === 0) {
      const named = yield* read(slots?.find((slot) => slot < at.slot))
      if (named !== null && links(ownIn(named).at(-1))) [at, queue] = [named, ownIn(named)]
    }
    // The index has left it out.
    yield* searchParents(MAX_BLOCKS)
    const previous = queue.pop()
    if (!links(previous)) return undefined
    lamports = lamportsAt(previous.before, previous.keys.indexOf(account))
    return previous
  })
}

interface Traced {
  /** One credit for each payment by others, oldest first. */
  readonly credits: ReadonlyArray<TokenChange>
  /**
   * The lamports of which it is not known whether others paid them. Either their block was not reached, or the wallet
   * and someone else both spent SOL in their transaction, and a further address, which may be the wallet's, gained some.
   */
  readonly unknown: bigint
}

const trace = Effect.fnUntraced(function* (
  settlement: TokenChange,
  block: Block,
  history: History,
): Effect.fn.Return<Traced, SourceError> {
  const previous = walkBack(settlement, block, history)
  const { before, after } = settlement.transaction
  const hasRent = wrappedAt(before, settlement.index) !== undefined
  const rent = [surplusAt(after, settlement.index)].find(isRent) ?? HIGHEST_RENT
  const payments: Array<{ readonly amount: bigint; readonly paid: NonNullable<TokenChange["paid"]> }> = []
  let left = settlement.after - settlement.before
  let unknown = 0n
  while (left > 0n) {
    if (hasRent && isRent(left)) break
    const transaction = yield* previous
    if (transaction === undefined) {
      unknown += hasRent ? BigInts.max(0n, left - rent) : left
      break
    }
    const at = transaction.keys.indexOf(settlement.account)
    const { arrived, received, doubtful, sender } = unsyncedPaymentIn(transaction, at, settlement, rent)
    if (received > 0n) payments.unshift({ amount: BigInts.min(received, left), paid: { transaction, sender } })
    unknown += doubtful
    left -= arrived
    if (settles(transaction, at) || lamportsAt(transaction.before, at) === 0n) break
  }
  let balance = settlement.before
  const credits = payments.map(({ amount, paid }, i): TokenChange => {
    // Counted from the newest, so that a recheck which gets further back gives these the same ids.
    const index = (1 + payments.length - i) * MAX_ACCOUNTS + settlement.index
    balance += amount
    return { ...settlement, index, before: balance - amount, after: balance, paid }
  })
  return { credits, unknown }
})

/** Adds to a block the credits that an interest selects. */
export const withCredits = Effect.fnUntraced(function* (
  block: Block,
  routing: Routing,
  history: History,
): Effect.fn.Return<{ readonly block: Block; readonly spots: ReadonlyArray<BlindSpot> }, SourceError> {
  let { changes } = block
  const spots: Array<BlindSpot> = []
  for (const settlement of routing.ofDeposits.size === 0 ? [] : transactionsOf(block).flatMap(settlementsIn)) {
    if (routing.crediting(settlement, block.slot).length === 0) continue
    const { credits, unknown } = yield* trace(settlement, block, history)
    changes = [...credits, ...changes].toSorted((a, b) => a.transaction.index - b.transaction.index)
    const missing = routing.crediting({ ...settlement, before: 0n, after: unknown }, block.slot)
    if (missing.length > 0) spots.push(untraced(missing, settlement, unknown, block.slot))
  }
  return { block: { ...block, changes }, spots }
})

/*
 * The rule for holdings on Solana. A token leaves a wallet only in a transaction that the wallet signed, or through a
 * delegate that it approved. So every token pages, except one whose maker is its permanent delegate. That one only warns,
 * unless its mint is in the watch. A token that pages stays watched.
 */
import { Effect, Option, Predicate, Schema } from "effect"
import type {
  Arrival,
  Inspection,
  InspectOptions,
  Json,
  SourceError,
  WatchedHolder,
} from "../../../../core/plugin/index.ts"
import { type Nodes, orUnavailable } from "../../../shared/json-rpc/index.ts"
import { MAX_EMPTY, shareCapacity, TOKEN_CAPACITY } from "../../../shared/token-capacity.ts"
import { TOKEN_PROGRAMS } from "../associated-accounts.ts"
import { getAccounts, type Holdings, type Token } from "./holdings.ts"
import { DOLLARS, WRAPPED_SOL } from "./tokens.ts"

const Memory = Schema.Struct({
  /** The mints that take no place: those of the first inspection, the major ones and those in the watch. */
  first: Schema.Array(Schema.String),
  /** The other mints that are watched. */
  later: Schema.Array(Schema.String),
  /** Those of them that only warn. */
  warning: Schema.Array(Schema.String),
  /** Since when some of those are empty, in ms since 1970. */
  emptyAt: Schema.Record(Schema.String, Schema.Finite),
  /** Whether the address is known to be one that can get further tokens. */
  isWallet: Schema.Boolean,
})

/**
 * Converts a stored memory to today's shape. Null if it is none, or cannot be read. 0.5.0 stored no `isWallet`, and
 * releases up to 0.7.0 no `warning` or `emptyAt`.
 */
const readMemory = (stored: Json | undefined): typeof Memory.Type | null =>
  Predicate.isObject(stored)
    ? Option.getOrNull(Schema.decodeUnknownOption(Memory)({ warning: [], emptyAt: {}, isWallet: false, ...stored }))
    : null

/** Names a token in a sentence. */
export const describeToken = ({ mint }: Pick<Token, "mint">): string => `the token ${mint}`

/** Lists the mints that need no place from an inspection, because they have one or the user has decided about them. */
export const settledMints = ({ refresh, chosen = [] }: Partial<InspectOptions>): ReadonlyArray<string> => {
  const { first = [], later = [] } = readMemory(refresh?.memory) ?? {}
  return [...first, ...later, ...chosen]
}

/** Chooses the tokens that a watch or `add` guards, for the first inspection and every refresh. */
export const judgeHoldings = (
  found: Holdings,
  isWallet: boolean,
  { refresh, vouched, chosen = [] }: Partial<InspectOptions>,
  now: number,
): { holdings: Holdings; memory: Json } & Pick<Inspection, "unwatched" | "displaced" | "isWorthRepeating"> => {
  const before = readMemory(refresh?.memory)
  if (found.isUnlisted) return { holdings: found, memory: before }
  const isVouched = ({ mint }: Token) => DOLLARS.has(mint) || WRAPPED_SOL.has(mint) || vouched?.includes(mint) === true
  const { revocable = [], unread = [] } = found
  const doubtful = vouched === undefined ? unread : [...unread, ...revocable]
  const tokens = [...found.watched, ...doubtful.map((token) => ({ ...token, warnsOnly: !isVouched(token) }))]
  const needNoCapacity = tokens.filter((token) => isVouched(token) || (before === null && !token.warnsOnly))
  const first = new Set([...(before?.first ?? []), ...needNoCapacity.map(({ mint }) => mint)])
  const held = new Set(found.all.flatMap(({ mint, amount }) => (amount > 0n ? mint : [])))
  const known = (before?.later ?? []).filter((mint) => !first.has(mint))
  const warns = (mint: string) => {
    const token = tokens.find((one) => one.mint === mint)
    return token === undefined ? before?.warning.includes(mint) : token.warnsOnly
  }
  const counted = known.filter((mint) => !chosen.includes(mint))
  const emptyPagers = new Set(counted.filter((mint) => !held.has(mint) && !warns(mint)).slice(0, MAX_EMPTY))
  const kept = counted
    .filter((mint) => !emptyPagers.has(mint))
    .map((mint) => ({ mint, emptyAt: held.has(mint) || !warns(mint) ? undefined : (before?.emptyAt[mint] ?? now) }))
  const lacksPlace = ({ mint }: Token) => !first.has(mint) && !known.includes(mint) && !chosen.includes(mint)
  const waiting = tokens.filter((token) => lacksPlace(token) && held.has(token.mint))
  const { admitted, displaced } = shareCapacity(kept, waiting, now)
  // An empty account may be filled again, but gets only a place that nothing else wants.
  const empty = tokens.filter((token) => lacksPlace(token) && !held.has(token.mint))
  const added = [...admitted, ...empty.slice(0, Math.max(0, TOKEN_CAPACITY - counted.length - admitted.length))]
  const later = [
    ...known.filter((mint) => !displaced.some((one) => one.mint === mint)),
    ...added.map(({ mint }) => mint),
  ]
  const emptyAt = Object.fromEntries(
    kept.flatMap((one) => (one.emptyAt === undefined ? [] : [[one.mint, one.emptyAt]])),
  )
  const watched = tokens.flatMap((token) => {
    if (first.has(token.mint)) return [token]
    // Each account that a monitor names costs a call at every poll.
    return later.includes(token.mint) ? [{ ...token, accounts: token.delegated ?? [] }] : []
  })
  return {
    holdings: { ...found, watched },
    unwatched: [...waiting.slice(admitted.length), ...(found.unexamined ?? [])].map(describeToken),
    displaced: displaced.map(describeToken),
    isWorthRepeating: unread.some(({ mint }) => later.includes(mint)),
    memory: { first: [...first], later, warning: later.filter(warns), emptyAt, isWallet },
  }
}

/** Finds the wallets that have got an account of a major token which they do not watch. It takes two calls for each. */
export const findArrivals = (
  nodes: Nodes,
  holders: ReadonlyArray<WatchedHolder>,
): Effect.Effect<ReadonlyArray<Arrival>, SourceError> =>
  Effect.filter(
    holders,
    Effect.fnUntraced(function* ({ address, memory }) {
      const { first = [], isWallet = false } = readMemory(memory) ?? {}
      const isAwaited = (mint: string) => DOLLARS.has(mint) && !first.includes(mint)
      if (!isWallet || !DOLLARS.keys().some(isAwaited)) return false
      const lists = yield* Effect.forEach(TOKEN_PROGRAMS, (program) =>
        orUnavailable(nodes.use(({ client }) => getAccounts(client, address, program))),
      )
      return lists.some(({ accounts }) => accounts.some(({ mint }) => isAwaited(mint)))
    }),
    { concurrency: 4 },
  ).pipe(Effect.map((found) => found.map(({ address }) => ({ address }))))

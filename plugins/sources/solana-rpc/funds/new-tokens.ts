/*
 * The rule for holdings on Solana. A token leaves a wallet only in a transaction that the wallet signed, or through a
 * delegate that it approved. So every token pages, except one whose maker is its permanent delegate. That one only warns,
 * unless its mint is in the watch.
 */
import { Effect, Option, Schema } from "effect"
import type { Arrival, InspectOptions, Json, SourceError, WatchedHolder } from "../../../../core/plugin/index.ts"
import { type Nodes, orUnavailable } from "../../../shared/json-rpc/index.ts"
import { TOKEN_PROGRAMS } from "../associated-accounts.ts"
import { getAccounts, type Holdings, type Token } from "./holdings.ts"
import { DOLLARS, WRAPPED_SOL } from "./tokens.ts"

/** The most tokens that a watch adds although a stranger may have sent them. */
const MAX_LATER = 20

const Memory = Schema.Struct({
  /**
   * The mints that do not count towards `MAX_LATER`: those of the first inspection, the major ones and those in the
   * watch.
   */
  first: Schema.Array(Schema.String),
  /** The other mints that are watched. */
  later: Schema.Array(Schema.String),
  /** Whether the address can get further tokens. Release 0.5.0 did not store it. */
  isWallet: Schema.optionalKey(Schema.Boolean),
})

const readMemory = (stored: Json | undefined) => Option.getOrNull(Schema.decodeUnknownOption(Memory)(stored))

/** Names a token in a sentence. */
export const describeToken = ({ mint }: Token): string => `the token ${mint}`

/** Chooses the tokens that a watch or `add` guards, for the first inspection and every refresh. */
export const judgeHoldings = (
  found: Holdings,
  isWallet: boolean,
  { refresh, vouched }: Pick<InspectOptions, "refresh" | "vouched">,
): { holdings: Holdings; unwatched: ReadonlyArray<string>; memory: Json } => {
  const before = readMemory(refresh?.memory)
  if (found.isUnlisted) return { holdings: found, unwatched: [], memory: before }
  const isVouched = ({ mint }: Token) => DOLLARS.has(mint) || WRAPPED_SOL.has(mint) || vouched?.includes(mint) === true
  const revocable = vouched === undefined ? [] : (found.revocable ?? [])
  const tokens = [...found.watched, ...revocable.map((token) => ({ ...token, warnsOnly: !isVouched(token) }))]
  const roomless = tokens.filter((token) => isVouched(token) || (before === null && !token.warnsOnly))
  const first = new Set([...(before?.first ?? []), ...roomless.map(({ mint }) => mint)])
  const others = tokens.map(({ mint }) => mint).filter((mint) => !first.has(mint))
  const later = [...new Set([...(before?.later ?? []), ...others])].slice(0, MAX_LATER)
  const watched = tokens.flatMap((token) => {
    if (first.has(token.mint)) return [token]
    // Each account that a monitor names costs a call at every poll.
    return later.includes(token.mint) ? [{ ...token, accounts: [] }] : []
  })
  return {
    holdings: { ...found, watched },
    unwatched: tokens.filter(({ mint }) => !first.has(mint) && !later.includes(mint)).map(describeToken),
    memory: { first: [...first], later, isWallet },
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

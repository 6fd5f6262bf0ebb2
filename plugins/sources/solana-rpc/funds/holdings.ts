import { BigInt as BigInts, Effect, Predicate, Result } from "effect"
import { firstFew } from "../../../../core/plugin/index.ts"
import type { Nodes, RpcClient } from "../../../shared/json-rpc/index.ts"
import { TOKEN_PROGRAMS } from "../associated-accounts.ts"
import { readAddress, readAmount, readCount, readList, readObject } from "../block.ts"
import { FINALIZED, PARSED } from "../rpc.ts"
import { DOLLARS, WRAPPED_SOL } from "./tokens.ts"

/* Finds the tokens of a wallet, and chooses those to watch. */

/**
 * The most tokens whose accounts are named. With the wallet, these are few enough to be read by signatures. Further
 * tokens are found by the wallet's signatures.
 */
const MAX_TOKENS = 12
/** The most new tokens that are examined, besides the major ones. Each takes up to two requests. */
const MAX_CANDIDATES = 40
/**
 * How many of a token's fullest accounts are named, besides those with a delegate. Anyone can give a wallet further
 * accounts.
 */
const MAX_ACCOUNTS = 4
/** The most decimals of a usable token. With more, no account can hold one whole token. */
const MAX_DECIMALS = 19

export interface Token {
  readonly mint: string
  readonly decimals: number
  readonly amount: bigint
  /**
   * The token accounts that its monitor names, the fullest first. Any other counts only in transactions that list the
   * wallet.
   */
  readonly accounts: ReadonlyArray<string>
  /** Those of them that have a delegate, whose transfers do not list the wallet. Only the wallet can approve one. */
  readonly delegated?: ReadonlyArray<string>
  /** Set if a stranger may have sent it to raise false alarms. Its loss must never page. */
  readonly warnsOnly?: boolean
}

export interface Holdings {
  readonly all: ReadonlyArray<Token>
  /** The tokens to watch, including wrapped SOL. */
  readonly watched: ReadonlyArray<Token>
  /** The tokens that their makers can take back. Only a watch guards them, with warnings. */
  readonly revocable?: ReadonlyArray<Token>
  /** The new tokens that may be revocable, because their mints could not be read. */
  readonly unread?: ReadonlyArray<Token>
  /** The first tokens with a balance that were too many to examine. */
  readonly unexamined?: ReadonlyArray<Token>
  readonly blindSpots: ReadonlyArray<string>
  /** Set if the node did not list the wallet's token accounts. */
  readonly isUnlisted?: boolean
}

const infoOf = (account: unknown) =>
  ["data", "parsed", "info"].reduce(
    (at, key) => readObject(at[key], "the account's data"),
    readObject(account, "the account"),
  )

export const readTokenAccount = (account: unknown) => {
  const { owner, mint, state, delegate, tokenAmount } = infoOf(account)
  const { amount, decimals } = readObject(tokenAmount, "tokenAmount")
  return {
    owner: readAddress(owner, "the owner"),
    mint: readAddress(mint, "the mint"),
    decimals: readCount(decimals, "decimals", 255),
    amount: readAmount(amount ?? 0, "a token amount"),
    isFrozen: state === "frozen",
    hasDelegate: delegate != null,
  }
}

/** A wallet's accounts in one token program, as they were after `slot`. */
export const getAccounts = (client: RpcClient, owner: string, programId: string, minContextSlot?: number) => {
  const params = [owner, { programId }, { ...PARSED, minContextSlot }]
  return client.getWith({ method: "getTokenAccountsByOwner", params }, (answer) => {
    const { context, value } = readObject(answer, "the answer")
    const accounts = readList(value, "the token accounts").flatMap((item) => {
      const { pubkey, account } = readObject(item, "a token account")
      // A node cannot parse an account whose mint was closed.
      if (!Predicate.hasProperty(readObject(account, "the account")["data"], "parsed")) return []
      return [{ ...readTokenAccount(account), address: readAddress(pubkey, "a token account"), programId }]
    })
    return { slot: readCount(readObject(context, "the context")["slot"], "a slot"), accounts }
  })
}

/**
 * Whether a mint has a permanent delegate, who can take the token out of any account, and so set off an alarm at will.
 */
const hasPermanentDelegate = (client: RpcClient, mint: string) =>
  client.getWith({ method: "getAccountInfo", params: [mint, PARSED] }, (answer) =>
    readList(infoOf(readObject(answer, "the answer")["value"])["extensions"] ?? [], "extensions").some((item) => {
      const { extension, state } = readObject(item, "an extension")
      return extension === "permanentDelegate" && readObject(state, "an extension")["delegate"] != null
    }),
  )

/** Counts an account's transactions, up to ten. An account with spam has had one. */
const getActivity = (client: RpcClient, account: string) =>
  client.getWith(
    { method: "getSignaturesForAddress", params: [account, { ...FINALIZED, limit: 10 }] },
    (answer) => readList(answer, "the list of signatures").length,
  )

const leftOut = (tokens: ReadonlyArray<Token>, why: string, watched = "watched"): ReadonlyArray<string> => {
  const mints = tokens.map(({ mint }) => mint)
  return mints.length === 0
    ? []
    : [`Tokens ${why} are not ${watched} unless you name them under tokens: ${firstFew(mints, 5)}.`]
}

/** Orders tokens with a balance before empty ones. Those count too, because a wallet that was swept is filled again. */
const emptyLast = (a: Token, b: Token) => Number(a.amount === 0n) - Number(b.amount === 0n)

export const findHoldings = Effect.fnUntraced(function* (
  nodes: Nodes,
  owner: string,
  isWatch: boolean,
  settled: ReadonlyArray<string>,
): Effect.fn.Return<Holdings> {
  const listed = yield* Effect.result(
    Effect.forEach(TOKEN_PROGRAMS, (program) => nodes.use(({ client }) => getAccounts(client, owner, program))),
  )
  if (Result.isFailure(listed)) {
    const blindSpot = `Its tokens could not be listed (${listed.failure.reason}). Name their mints under tokens.`
    return { all: [], watched: [], blindSpots: [blindSpot], isUnlisted: true }
  }
  const fullestFirst = listed.success
    .flatMap(({ accounts }) => accounts)
    .toSorted((a, b) => BigInts.Order(b.amount, a.amount))
  const all = Array.from(Map.groupBy(fullestFirst, ({ mint }) => mint).values(), (accounts) => {
    const named = accounts.filter(({ hasDelegate }, i) => i < MAX_ACCOUNTS || hasDelegate).slice(0, 2 * MAX_ACCOUNTS)
    return {
      ...accounts[0]!,
      amount: BigInts.sumAll(accounts.map(({ amount }) => amount)),
      accounts: named.map(({ address }) => address),
      delegated: named.flatMap(({ address, hasDelegate }) => (hasDelegate ? address : [])),
      hasDelegate: accounts.some(({ hasDelegate, amount }) => hasDelegate && amount > 0n),
      hasUnnamedDelegate: accounts.some((account) => account.hasDelegate && !named.includes(account)),
    }
  })
  const crowded = all.flatMap(({ mint, hasUnnamedDelegate }) => (hasUnnamedDelegate ? mint : []))
  const ofCrowded = `Tokens with too many accounts are watched for a delegate's transfers in only ${2 * MAX_ACCOUNTS}, so list their other accounts yourself: ${firstFew(crowded, 5)}.`
  const {
    major = [],
    odd = [],
    other = [],
  } = Object.groupBy(all.toSorted(emptyLast), ({ mint, decimals, amount, isFrozen }) => {
    if (DOLLARS.has(mint) || WRAPPED_SOL.has(mint)) return "major"
    return isFrozen || decimals > MAX_DECIMALS || (decimals === 0 && amount <= 1n) ? "odd" : "other"
  })
  const capacity = MAX_TOKENS - major.length
  const beyond = new Set(other.filter(({ mint }) => !settled.includes(mint)).slice(MAX_CANDIDATES))
  const candidates = yield* Effect.forEach(
    other.filter((token) => !beyond.has(token)),
    Effect.fnUntraced(function* (token) {
      const delegate = nodes.use(({ client }) => hasPermanentDelegate(client, token.mint))
      const activity = nodes.use(({ client }) => getActivity(client, token.address))
      return {
        ...token,
        isRevocable: token.programId !== TOKEN_PROGRAMS[0] && (yield* Effect.orElseSucceed(delegate, () => null)),
        activity: other.length > capacity ? yield* Effect.orElseSucceed(activity, () => 1) : 1,
      }
    }),
    { concurrency: 4 },
  )
  const ranked = candidates
    .filter(({ isRevocable }) => isRevocable === false)
    .toSorted((a, b) => emptyLast(a, b) || Number(b.hasDelegate) - Number(a.hasDelegate) || b.activity - a.activity)
  const further = ranked.slice(capacity).map((token) => ({ ...token, accounts: [], delegated: [] }))
  const revocable = candidates.filter(({ isRevocable }) => isRevocable)
  // A known token whose mint could not be read is in no list, so its monitor stays as it is.
  const unread = candidates.filter(({ isRevocable, mint }) => isRevocable === null && !settled.includes(mint))
  return {
    all,
    revocable,
    unread,
    unexamined: [...beyond].filter(({ amount }) => amount > 0n).slice(0, MAX_CANDIDATES),
    watched: [...major, ...ranked.slice(0, capacity), ...further],
    blindSpots: [
      ...leftOut(odd, "that are frozen, NFTs or only dust"),
      ...leftOut(isWatch ? [] : revocable, "that their makers can take back"),
      ...leftOut(unread, "whose mints could not be read", "able to page"),
      ...leftOut(further, `beyond the first ${MAX_TOKENS}`, "watched for a delegate's transfers"),
      ...(crowded.length > 0 ? [ofCrowded] : []),
      ...leftOut([...beyond], `beyond the first ${major.length + candidates.length}`),
    ],
  }
})

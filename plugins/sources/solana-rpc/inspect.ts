import { Clock, Effect, Predicate } from "effect"
import {
  counted,
  firstFew,
  formatAmount,
  type Inspection,
  type InspectOptions,
  type SourceError,
} from "../../../core/plugin/index.ts"
import { type Nodes, orUnavailable } from "../../shared/json-rpc/index.ts"
import { SOL_DECIMALS } from "./address.ts"
import { canHaveKey, TOKEN_PROGRAMS } from "./associated-accounts.ts"
import { readCount, readObject } from "./block.ts"
import { findHoldings, type Holdings, readTokenAccount, type Token } from "./funds/holdings.ts"
import { judgeHoldings, settledMints } from "./funds/new-tokens.ts"
import { DOLLARS, WRAPPED_SOL } from "./funds/tokens.ts"
import { PARSED } from "./rpc.ts"

/** What an address is. `decimals` are those of its token, or of SOL. */
export interface Facts {
  readonly kind: "wallet" | "program" | "mint" | "token-account"
  readonly decimals: number
  /** The token program of a mint. */
  readonly program?: string
  /** Whether only a private key can move what it gets, and no program. */
  readonly hasKey?: boolean
  readonly holdings: Holdings
}

export type Inspected = Inspection<Facts>

export const idPart = ({ address }: Pick<Inspected, "address">): string => address.slice(0, 8).toLowerCase()

export const unlessMint = ({ address, facts }: Inspected): string | null =>
  facts.kind === "mint" ? null : `${address} was not recognised as the mint of a token`

const SYSTEM_PROGRAM = "11111111111111111111111111111111"

const NOTHING: Holdings = { all: [], watched: [], blindSpots: [] }

const LATER_TOKENS =
  "Unless it is in a watch, tokens that it acquires later are not watched for theft. Add the address again then, or name their mints under tokens."

const NO_CONTROLLER =
  "No controller was found, because the authorities of programs and mints and the members of multisigs are not looked up. A change of them is not seen."

const BLIND_SPOTS: Partial<Record<Facts["kind"], ReadonlyArray<string>>> = {
  wallet: [
    LATER_TOKENS,
    "Staked SOL, deposits in programs, and approvals of delegates are not watched. Add the address again after you approve one.",
  ],
  "token-account": [
    "What moves to another account of the same owner is no longer watched, nor are tokens that the owner acquires later. Add the owner too.",
  ],
}

const readAccount = (
  answer: unknown,
  address: string,
): Facts & { readonly what: string; readonly lamports?: unknown } => {
  const account = readObject(answer, "the answer")["value"]
  const wallet = { kind: "wallet", decimals: SOL_DECIMALS, holdings: NOTHING } as const
  if (account === null)
    return { ...wallet, hasKey: canHaveKey(address), what: "has no account yet, and is taken for a wallet" }
  const { owner, executable, data, lamports } = readObject(account, "the account")
  if (executable === true) return { ...wallet, kind: "program", what: "is a program" }
  const isParsed = TOKEN_PROGRAMS.includes(owner as string) && Predicate.hasProperty(data, "parsed")
  const { type, info } = isParsed ? readObject(data.parsed, "the account's data") : { type: null, info: null }
  if (type === "mint") {
    const decimals = readCount(readObject(info, "the account's data")["decimals"], "decimals", 255)
    const what = `is the mint of a token with ${counted(decimals, "decimal")}`
    return { kind: "mint", decimals, program: owner as string, holdings: NOTHING, what }
  }
  if (type !== "account")
    return { ...wallet, hasKey: owner === SYSTEM_PROGRAM && canHaveKey(address), lamports, what: "is a wallet" }
  const token = { ...readTokenAccount(account), accounts: [address] }
  return {
    kind: "token-account",
    decimals: token.decimals,
    hasKey: canHaveKey(token.owner),
    holdings: { ...NOTHING, all: [token], watched: [token] },
    what: `is a token account of ${token.owner} for the mint ${token.mint}`,
  }
}

const amountOf = ({ mint, amount, decimals }: Token): string =>
  `${formatAmount(amount, decimals)} ${WRAPPED_SOL.has(mint) ? "wrapped SOL" : (DOLLARS.get(mint) ?? "tokens")}`

const shownOf = (token: Token): string => `${amountOf(token)} (mint ${token.mint})`

export const inspect = Effect.fnUntraced(function* (
  nodes: Nodes,
  address: string,
  options: Partial<InspectOptions> = {},
): Effect.fn.Return<Inspected, SourceError> {
  const call = { method: "getAccountInfo", params: [address, PARSED] }
  const { what, lamports, ...facts } = yield* orUnavailable(
    nodes.use(({ client }) => client.getWith(call, (answer) => readAccount(answer, address))),
  )
  const found =
    facts.kind === "wallet"
      ? yield* findHoldings(nodes, address, options.vouched !== undefined, settledMints(options))
      : facts.holdings
  const { holdings, ...forWatch } = judgeHoldings(
    found,
    facts.kind === "wallet",
    options,
    yield* Clock.currentTimeMillis,
  )
  const sol = Number.isInteger(lamports) ? [`${formatAmount(BigInt(lamports as number), SOL_DECIMALS)} SOL`] : []
  return {
    address,
    summary: `${address} ${what}.`,
    outline: [
      what.replace(/^is /, ""),
      `holds ${firstFew([...sol, ...holdings.watched.map(amountOf)], 3) || "nothing that was found"}`,
      facts.hasKey ? "obeys a single key" : "no controller was found",
    ].join("; "),
    kinds: [facts.kind],
    proxies: [],
    abi: null,
    notes: [],
    holdings: [...sol, ...holdings.watched.map(shownOf)],
    blindSpots: [...holdings.blindSpots, ...(BLIND_SPOTS[facts.kind] ?? []), ...(facts.hasKey ? [] : [NO_CONTROLLER])],
    closedByWatch: [LATER_TOKENS],
    names: Object.fromEntries([...DOLLARS].filter(([mint]) => holdings.watched.some((token) => token.mint === mint))),
    ...forWatch,
    facts: { ...facts, holdings },
  }
})

import { Effect, Predicate } from "effect"
import type { Inspection, SourceError } from "../../../core/plugin/index.ts"
import { type Nodes, orUnavailable } from "../../shared/json-rpc/index.ts"
import { SOL_DECIMALS } from "./address.ts"
import { TOKEN_PROGRAMS } from "./associated.ts"
import { readAddress, readCount, readObject } from "./block.ts"
import { FINALIZED } from "./rpc.ts"

/** What an address is. `decimals` are those of its token, or of SOL. */
export interface Facts {
  readonly kind: "wallet" | "program" | "mint" | "token-account"
  readonly decimals: number
}

const readAccount = (answer: unknown): Facts & { readonly what: string } => {
  const account = readObject(answer, "the answer")["value"]
  const wallet = { kind: "wallet", decimals: SOL_DECIMALS } as const
  if (account === null) return { ...wallet, what: "has no account yet, and is taken for a wallet" }
  const { owner, executable, data } = readObject(account, "the account")
  if (executable === true) return { ...wallet, kind: "program", what: "is a program" }
  const isParsed = TOKEN_PROGRAMS.includes(owner as string) && Predicate.hasProperty(data, "parsed")
  const { type, info } = isParsed ? readObject(data.parsed, "the account's data") : { type: null, info: null }
  if (type !== "mint" && type !== "account") return { ...wallet, what: "is a wallet" }
  const own = readObject(info, "the account's data")
  const amount = type === "mint" ? own : readObject(own["tokenAmount"], "tokenAmount")
  const decimals = readCount(amount["decimals"], "decimals", 255)
  if (type === "mint") return { kind: "mint", decimals, what: `is the mint of a token with ${decimals} decimals` }
  const [holder, mint] = [readAddress(own["owner"], "the owner"), readAddress(own["mint"], "the mint")]
  return { kind: "token-account", decimals, what: `is a token account of ${holder} for the mint ${mint}` }
}

export const inspect = (nodes: Nodes, address: string): Effect.Effect<Inspection<Facts>, SourceError> =>
  nodes
    .use(({ client }) =>
      client.getWith(
        { method: "getAccountInfo", params: [address, { ...FINALIZED, encoding: "jsonParsed" }] },
        readAccount,
      ),
    )
    .pipe(
      Effect.map(({ what, ...facts }) => {
        const summary = `${address} ${what}.`
        return { address, summary, kinds: [facts.kind], proxies: [], abi: null, notes: [], facts }
      }),
      orUnavailable,
    )

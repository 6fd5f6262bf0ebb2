import { counted, type PresetParameter } from "../../../../core/plugin/index.ts"
import type { Inspected } from "../inspection/inspect.ts"
import { ZERO_ADDRESS } from "../wire/values.ts"
import { eventSelector, mayEmit } from "./events.ts"
import { decimalsOf, DEFAULT_SENTENCE, type Draft, EVERY, is, labelOf, preset, unitOf, unless } from "./preset.ts"

export const TRANSFER = "Transfer(address indexed from, address indexed to, uint256 value)"
const ISSUE = "Issue(uint256 value)"

const smallest = (what: string): PresetParameter => ({
  name: "amount",
  description: `the smallest ${what} to report, in whole tokens`,
  type: "amount",
  required: true,
})

const needsDecimals = (token: Inspected) =>
  unless(is(token, "erc20") && token.facts.decimals !== null, token, "an ERC-20 token with decimals")

export const largeTransfer = preset({
  name: "large-transfer",
  description: "A transfer of at least an amount of a token.",
  parameters: [smallest("transfer")],
  misfit: needsDecimals,
  generate: (token, values) => {
    const decimals = decimalsOf(token, values, "address")
    const amount = values.amount("amount", decimals)
    return [
      {
        title: `Large transfer of ${labelOf(token)}`,
        severity: "warning",
        selector: { ...eventSelector(token, [TRANSFER]), include: ["token", "transaction"] },
        predicate: `args.value >= ${amount.expression}`,
        message: `${DEFAULT_SENTENCE}. The limit is ${amount.shown} ${unitOf(token.facts)}.`,
        comments: {
          predicate: `In whole tokens, which have ${counted(decimals, "decimal")}. Mints and burns are transfers too.`,
        },
      },
    ]
  },
})

export const largeMint = preset({
  name: "large-mint",
  description: "At least an amount of a token is created at once.",
  parameters: [smallest("mint"), { ...EVERY, description: "how often to read the supply", default: "30s" }],
  misfit: needsDecimals,
  generate: (token, values) => {
    const { address } = token
    const decimals = decimalsOf(token, values, "address")
    const unit = unitOf(token.facts)
    const amount = values.amount("amount", decimals)
    const limit = `The limit is ${amount.shown} ${unit}.`
    const alarm = { title: `Large mint of ${labelOf(token)}`, severity: "critical" } as const
    const include = ["token", "transaction"]
    const inWholeTokens = `In whole tokens, which have ${counted(decimals, "decimal")}.`
    const byTransfer: Draft = {
      ...alarm,
      selector: { ...eventSelector(token, [TRANSFER]), args: { from: ZERO_ADDRESS }, include },
      predicate: `args.value >= ${amount.expression}`,
      message: `Minted: ${DEFAULT_SENTENCE}. ${limit}`,
      comments: { selector: "Most tokens log a mint as a transfer from the zero address.", predicate: inWholeTokens },
    }
    const byIssue: Draft = {
      ...byTransfer,
      variant: "issue",
      selector: {
        ...eventSelector(token, [ISSUE]),
        include,
        logs: { _transfers: { address, event: `event ${TRANSFER}`, optional: true } },
      },
      predicate: `args.value >= ${amount.expression} && !(has(logs._transfers) && logs._transfers.exists(l, l.args.from == '${ZERO_ADDRESS}'))`,
      comments: { selector: "Like USDT, this token can log a mint without a transfer.", predicate: inWholeTokens },
    }
    const issues = mayEmit(token, [ISSUE])
    const rise = "reads.supply - previous.reads.supply"
    const logged = issues ? "minted.transfers - minted.issues" : "minted.transfers"
    const least = amount.value === 0n ? "1" : amount.expression
    const bySupply: Draft = {
      ...alarm,
      variant: "supply",
      selector: {
        kind: "state",
        every: values.duration("every").text,
        include: ["transaction", "minted"],
        reads: { supply: { address, function: "function totalSupply() view returns (uint256)", decimals, unit } },
      },
      predicate: `has(previous.reads.supply) && has(reads.supply) && (has(minted) ? ${rise} + minted.burns - ${logged} : ${rise}) >= ${least}`,
      message: `The ${DEFAULT_SENTENCE}. ${limit}`,
      comments: {
        selector: "The supply itself is read, because tokens can be minted without any event.",
        predicate:
          "Logged mints are left out, so that none is reported twice. Burns are added, so that they hide none.",
      },
    }
    return [byTransfer, ...(issues ? [byIssue] : []), bySupply]
  },
})

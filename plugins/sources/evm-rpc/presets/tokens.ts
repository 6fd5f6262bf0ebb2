import type { PresetParameter } from "../../../../core/plugin/index.ts"
import type { Inspected } from "../inspection/inspect.ts"
import { ZERO_ADDRESS } from "../wire/values.ts"
import { eventSelector } from "./events.ts"
import { decimalsOf, DEFAULT_SENTENCE, type Draft, is, labelOf, preset, unitOf, unless } from "./preset.ts"

export const TRANSFER = "Transfer(address indexed from, address indexed to, uint256 value)"
const APPROVAL = "Approval(address indexed owner, address indexed spender, uint256 value)"
const APPROVAL_FOR_ALL = "ApprovalForAll(address indexed owner, address indexed operator, bool approved)"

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
        selector: { ...eventSelector(token, [TRANSFER]), include: ["token"] },
        predicate: `args.value >= ${amount.expression}`,
        message: `${DEFAULT_SENTENCE}. The limit is ${amount.shown} ${unitOf(token.facts)}.`,
        comments: { predicate: `In whole tokens, which have ${decimals} decimals. Mints and burns are transfers too.` },
      },
    ]
  },
})

export const largeMint = preset({
  name: "large-mint",
  description: "At least an amount of a token is created at once.",
  parameters: [smallest("mint")],
  misfit: needsDecimals,
  generate: (token, values) => {
    const decimals = decimalsOf(token, values, "address")
    const amount = values.amount("amount", decimals)
    return [
      {
        title: `Large mint of ${labelOf(token)}`,
        severity: "critical",
        selector: { ...eventSelector(token, [TRANSFER]), args: { from: ZERO_ADDRESS }, include: ["token"] },
        predicate: `args.value >= ${amount.expression}`,
        message: `Minted: ${DEFAULT_SENTENCE}. The limit is ${amount.shown} ${unitOf(token.facts)}.`,
        comments: {
          selector: "A mint is a transfer from the zero address. A token that mints without this event is not seen.",
          predicate: `In whole tokens, which have ${decimals} decimals.`,
        },
      },
    ]
  },
})

const highest = (bits: number) => `0x${"f".repeat(bits / 4)}`

const UNLIMITED = {
  predicate: `args.value >= 0x8${"0".repeat(63)} || args.value in [${[96, 128, 160].map(highest).join(", ")}]`,
  comment:
    "Wallets approve 2^256 - 1, and some tokens count down from there. Others use the most that 96, 128 or 160 bits hold.",
}

const approvalsOf = (subject: Inspected): Pick<Draft, "selector" | "predicate" | "comments"> => {
  if (is(subject, "erc721")) return { selector: eventSelector(subject, [APPROVAL_FOR_ALL]), predicate: "args.approved" }
  const { predicate, comment } = UNLIMITED
  if (!is(subject, "account", "safe")) {
    const selector = { ...eventSelector(subject, [APPROVAL]), include: ["token"] }
    return { selector, predicate, comments: { predicate: comment } }
  }
  return {
    selector: { kind: "event", event: `event ${APPROVAL}`, args: { owner: subject.address }, include: ["token"] },
    predicate,
    comments: {
      selector: "Any contract can log this event. To hear only of tokens that you trust, list them under address.",
      predicate: comment,
    },
  }
}

export const unlimitedApproval = preset({
  name: "unlimited-approval",
  description: "A holder of a token, or a wallet, lets somebody spend without limit.",
  misfit: (subject) => unless(is(subject, "erc20", "erc721", "account", "safe"), subject, "a token or a wallet"),
  generate: (subject) => [
    {
      title: `Unlimited approval ${is(subject, "account", "safe") ? "by" : "of"} ${labelOf(subject)}`,
      severity: "warning",
      ...approvalsOf(subject),
      message: `${DEFAULT_SENTENCE}. This holds until the owner revokes it.`,
    },
  ],
})

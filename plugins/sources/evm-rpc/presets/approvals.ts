import { knownApprovers, MAX_APPROVERS } from "../inspection/holdings/approvers.ts"
import type { Inspected } from "../inspection/inspect.ts"
import { EXECUTIONS } from "../standards/safe.ts"
import { UNLIMITED } from "../wire/approvals.ts"
import { eventSelector } from "./events.ts"
import { DEFAULT_SENTENCE, type Draft, is, isWallet, labelOf, preset, unless } from "./preset.ts"
import { TRANSFER } from "./tokens.ts"

const APPROVAL = "Approval(address indexed owner, address indexed spender, uint256 value)"
const FOR_ALL = "ApprovalForAll(address indexed owner, address indexed operator, bool approved)"
const OF_PERMIT2 =
  "address indexed owner, address indexed token, address indexed spender, uint160 value, uint48 expiration"
const NFT_TRANSFER = "Transfer(address indexed from, address indexed to, uint256 indexed id)"

const IS_UNLIMITED = `args.value >= 0x${UNLIMITED.least.toString(16)} || args.value == 0x${UNLIMITED.of96Bits.toString(16)}`
const LIMIT_COMMENT =
  "From 2^104 - 1 on, an amount is no limit in practice. Some tokens log 2^96 - 1 for their maximum."

/**
 * The condition that an approval is a new one. Many tokens log what is left of an allowance each time it is used.
 * Unlike a maximum, that is no round number.
 */
const IS_NEW =
  "(args.value + 1) % 0x100000000 <= 1 || !has(logs._transfers) || !logs._transfers.exists(l, l.args.from == args.owner)"

const events = (...forms: ReadonlyArray<string>) => forms.map((form) => `event ${form}`)

/**
 * The monitor of all unlimited approvals of one token. Holders approve exchanges all day, so its severity is only
 * `info`.
 */
const ofToken = (token: Inspected): Draft => ({
  title: `Unlimited approval of ${labelOf(token)}`,
  severity: "info",
  ...(is(token, "erc721")
    ? { selector: eventSelector(token, [FOR_ALL]), predicate: "args.approved" }
    : {
        selector: { ...eventSelector(token, [APPROVAL]), include: ["token"] },
        predicate: IS_UNLIMITED,
        comments: { predicate: LIMIT_COMMENT },
      }),
  message: `${DEFAULT_SENTENCE}. This holds until the owner revokes it.`,
})

const byWallet = (wallet: Inspected): ReadonlyArray<Draft> => {
  const { address, facts } = wallet
  const selector = {
    kind: "event",
    event: events(APPROVAL, FOR_ALL, `Approval(${OF_PERMIT2})`, `Permit(${OF_PERMIT2}, uint48 nonce)`),
    args: { owner: address },
    include: ["token", "transaction"],
    logs: {
      _transfers: { address: "$address", event: events(TRANSFER, NFT_TRANSFER), optional: true },
      ...(is(wallet, "safe") && {
        _executions: { address, event: events(...Object.keys(EXECUTIONS)), optional: true },
      }),
    },
  }
  const isUnlimited = `(has(args.approved) ? args.approved : (${IS_UNLIMITED}) && (${IS_NEW}))`
  // A Safe has made a transaction if it logged an execution in it, and any other wallet if it is the sender or receiver.
  const isGenuine = [
    is(wallet, "safe")
      ? "!has(logs._executions) || size(logs._executions) > 0"
      : "transaction.from == args.owner || (has(transaction.to) && transaction.to == args.owner)",
    `address in ['${knownApprovers(facts.holdings).slice(0, MAX_APPROVERS).toSorted().join("', '")}']`,
  ].join(" || ")
  const comment = `${LIMIT_COMMENT} What is left after a transfer is no new approval.`
  return [
    {
      title: `Unlimited approval by ${labelOf(wallet)}`,
      severity: "warning",
      selector,
      predicate: `${isUnlimited} && (${isGenuine})`,
      message: `${DEFAULT_SENTENCE}.{% if event.args.expiration is undefined %} This holds until the owner revokes it.{% endif %}`,
      comments: {
        predicate: `${comment} Any contract can log these events, so the wallet must have made the transaction, or the contract must be Permit2, a token that the wallet held, or a major one.`,
      },
    },
    {
      variant: "unknown",
      title: `An unknown token reports an approval by ${labelOf(wallet)}`,
      severity: "info",
      selector,
      predicate: `${isUnlimited} && !(${isGenuine})`,
      gate: { type: "max_once", window: "1d", by: "address" },
      message: `${DEFAULT_SENTENCE}. The wallet did not make this transaction: either it signed a permit, or the token is forged.`,
      comments: { predicate: `${comment} This takes what the wallet's other monitor of approvals leaves out.` },
    },
  ]
}

export const unlimitedApproval = preset({
  name: "unlimited-approval",
  description: "A holder of a token, or a wallet, lets somebody spend without limit.",
  // With "plan", each inspection updates the monitor's tokens, and its matches cause no inspection.
  reveals: "plan",
  optIn: (subject) => (isWallet(subject) ? null : "it reports the approvals of all the token's holders"),
  misfit: (subject) => unless(is(subject, "erc20", "erc721") || isWallet(subject), subject, "a token or a wallet"),
  generate: (subject) => (isWallet(subject) ? byWallet(subject) : [ofToken(subject)]),
})

import type { JsonObject, PresetParameter } from "../../../../core/plugin/index.ts"
import { withPayments } from "../../../shared/deposit-preset.ts"
import type { Inspected } from "../inspection/inspect.ts"
import { EVM_DEPOSITS } from "../selectors/deposits.ts"
import { eventSelector, mayEmit } from "./events.ts"
import { type CoinReach, repeatsCoin } from "./mirrored-coin.ts"
import {
  COIN_DECIMALS,
  decimalsOf,
  DEFAULT_SENTENCE,
  type Draft,
  EVERY,
  idPart,
  is,
  isWallet,
  labelOf,
  preset,
  unitOf,
  unless,
} from "./preset.ts"
import { TRANSFER } from "./tokens.ts"
import type { Values } from "../../../shared/preset-values.ts"

const TOKEN: PresetParameter = { name: "token", description: "the address of an ERC-20 token", type: "address" }

const needsWallet = (subject: Inspected) => unless(isWallet(subject), subject, "a wallet")

export const balanceBelow = preset({
  name: "balance-below",
  description: "A balance falls below an amount.",
  parameters: [
    {
      name: "amount",
      description: "the minimum balance, in whole tokens (of the native token, unless token is set)",
      type: "amount",
      required: true,
    },
    TOKEN,
    EVERY,
  ],
  // Any contract can hold a token that the user names.
  misfit: (subject, values) => (values["token"] === undefined ? needsWallet(subject) : null),
  generate: (wallet, values, { token }) => {
    const decimals = token === undefined ? COIN_DECIMALS : decimalsOf(token, values, "token")
    const amount = values.amount("amount", decimals)
    if (amount.value === 0n) values.refuse("amount", "is zero, and no balance is below that")
    const balance: JsonObject =
      token === undefined
        ? { balance: wallet.address }
        : {
            address: token.address,
            function: "function balanceOf(address owner) view returns (uint256)",
            args: [wallet.address],
            decimals,
            unit: unitOf(token.facts),
          }
    return [
      {
        ...(token && { variant: idPart(token) }),
        title: `Low ${token === undefined ? "" : `${labelOf(token)} `}balance of ${labelOf(wallet)}`,
        severity: "warning",
        selector: { kind: "state", every: values.duration("every").text, include: ["transaction"], reads: { balance } },
        predicate: `reads.balance < ${amount.expression}`,
        gate: { type: "edge" },
        message: `${token === undefined ? "The" : `For ${wallet.address}, the`} ${DEFAULT_SENTENCE}. The limit is ${amount.shown}.`,
        comments: { gate: "One alert when the balance falls below the limit, which resolves when it is refilled." },
      },
    ]
  },
})

const DEPOSIT = { severity: "info", message: `Deposit: ${DEFAULT_SENTENCE}` } as const

const SAFE_RECEIVED = "SafeReceived(address indexed sender, uint256 value)"

/**
 * The condition that a Safe's payment is its transaction's own value, which the monitor of native transfers reports.
 */
const IS_DIRECT =
  "has(transaction.to) && transaction.to == address && transaction.from == args.sender && byteLength(transaction.input) == 0"

const reachOf = (wallet: Inspected, values: Values): CoinReach => {
  if (values.text("depth") === "any") return "any"
  return is(wallet, "safe") && mayEmit(wallet, [SAFE_RECEIVED]) ? "safe" : "transaction"
}

const coinDeposits = (wallet: Inspected, values: Values): ReadonlyArray<Draft> => {
  const { value, expression } = values.amount("amount", COIN_DECIMALS)
  const depth = values.text("depth")!
  if (depth !== "transaction" && depth !== "any") values.refuse("depth", "is neither transaction nor any")
  const common = { title: `Deposit to ${labelOf(wallet)}`, ...DEPOSIT }
  const transfers = (comment: string): Draft => ({
    variant: "coin",
    ...common,
    selector: { kind: "native_transfer", depth, to: wallet.address, ...(value > 0n && { min_value: `${value}` }) },
    comments: { selector: comment },
  })
  const sibling = (variant: string, selector: JsonObject) => ({ id: `${idPart(wallet)}-deposits-${variant}`, selector })
  if (depth === "any") {
    const overlaps = sibling("from-contracts", { kind: "event" })
    return [{ ...transfers("Finds payments by contracts too, and so needs a node with call traces."), overlaps }]
  }
  if (reachOf(wallet, values) === "transaction") {
    return [
      transfers(
        "Payments by contracts, such as a Safe or a bridge, are NOT found. For them, add the preset again with depth=any, which needs a node with call traces.",
      ),
    ]
  }
  const received = { ...common, selector: { ...eventSelector(wallet, [SAFE_RECEIVED]), include: ["transaction"] } }
  const isDeposit = `args.value ${value > 0n ? `>= ${expression}` : "> 0"} && args.sender != address`
  if (wallet.facts.trustsLogs) {
    const selector = "A Safe logs the plain payments that it gets, so no block is read in full."
    const overlaps = sibling("from-contracts", { kind: "event" })
    return [{ variant: "coin", overlaps, ...received, predicate: isDeposit, comments: { selector } }]
  }
  return [
    transfers(
      "The monitor deposits-from-contracts finds what contracts pay. If you set depth to any, delete that one, or they are reported twice.",
    ),
    {
      variant: "from-contracts",
      overlaps: sibling("coin", { depth: "any" }),
      ...received,
      predicate: `${isDeposit} && !(${IS_DIRECT})`,
      comments: {
        selector: "A Safe logs the plain payments that it gets, so they need no call traces.",
        predicate: "Leaves out what the monitor deposits-coin reports: a transaction straight to the Safe.",
      },
    },
  ]
}

const transfersTo = (to: string | JsonObject) => ({ event: `event ${TRANSFER}`, args: { to }, include: ["token"] })

const NO_DEPOSITS = "A transfer of nothing, or to oneself, is no deposit."

const tokenDeposits = (token: Inspected, path: string, to: string | JsonObject, values: Values) => {
  const least =
    values.text("amount") === undefined && is(token, "erc20")
      ? null
      : values.amount("amount", decimalsOf(token, values, path))
  return {
    ...DEPOSIT,
    selector: { kind: "event", address: token.address, ...transfersTo(to) },
    predicate: `args.value ${least?.value ? `>= ${least.expression}` : "> 0"} && args.from != args.to`,
    comments: { predicate: NO_DEPOSITS },
  }
}

const plainDeposits = preset({
  name: "deposits",
  description: "A wallet receives the native token or another token.",
  parameters: [
    {
      ...TOKEN,
      description:
        "the only token to watch; if neither token nor amount is set, the native token and all others are watched",
    },
    {
      name: "amount",
      description: "the smallest deposit to report, in whole tokens (of the native token, unless token is set)",
      type: "amount",
    },
    {
      name: "depth",
      description:
        "set it to any to also find native tokens sent by contracts, which needs call traces; payments=true always does this",
      type: "text",
      default: "transaction",
    },
    { name: "list", description: "the ID of a list of wallets; the address is then the token", type: "text" },
  ],
  misfit: (subject, values) =>
    values["list"] === undefined ? needsWallet(subject) : unless(is(subject, "erc20"), subject, "an ERC-20 token"),
  generate: (subject, values, { token }) => {
    const list = values.list("list")
    if (list !== undefined) {
      if (token !== undefined) values.refuse("token", "cannot be combined with list; give the token as the address")
      const title = `Deposit of ${labelOf(subject)}`
      return [{ variant: list, title, ...tokenDeposits(subject, "address", { list }, values) }]
    }
    if (token !== undefined) {
      const title = `Deposit of ${labelOf(token)} to ${labelOf(subject)}`
      return [{ variant: idPart(token), title, ...tokenDeposits(token, "token", subject.address, values) }]
    }
    const coin = coinDeposits(subject, values)
    if (values.text("amount") !== undefined) return coin
    const reach = reachOf(subject, values)
    return [
      ...coin,
      {
        variant: "tokens",
        // With this reach, it also reports the coin that contracts pay on a chain that logs such payments.
        title: `${reach === "transaction" ? "Deposit" : "Token deposit"} to ${labelOf(subject)}`,
        ...DEPOSIT,
        selector: {
          kind: "event",
          ...transfersTo(subject.address),
          ...(reach === "transaction" && { include: ["token", "transaction"] }),
        },
        predicate: `args.value > 0 && args.from != args.to && !(${repeatsCoin(subject.facts.chainId, reach)})`,
        comments: {
          selector:
            "Anyone can make a token with any symbol. Before you credit deposits, list your tokens under address.",
          predicate: `${NO_DEPOSITS} Nor is the log with which some chains repeat a payment of coin, or refund a fee.`,
        },
      },
    ]
  },
})

export const deposits = withPayments(plainDeposits, {
  ...EVM_DEPOSITS,
  isToken: (subject) => is(subject, "erc20"),
  plainId: (subject, list) => `${idPart(subject)}-deposits-${list}`,
  coinComment: "Finds payments by contracts too, and so needs a node with call traces.",
})

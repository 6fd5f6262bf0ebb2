import type { Account, Amount, BalanceChange, TransactionReport } from "../../../core/history/explain/for-server.ts"
import type { DecodedCall } from "../../../core/plugin/for-server.ts"
import { type MonitorVerdict, type MonitorVerdicts, Resources } from "../../../core/services/for-server.ts"
import { builder } from "../builder.ts"
import { readPage } from "../run.ts"
import { needs } from "../scopes.ts"
import { ExplanationType } from "./explain.ts"

const Status = builder.enumType("TransactionStatus", {
  description: "What became of a transaction.",
  values: {
    SUCCEEDED: { description: "It is in a block of the chain, and took effect. The block may be unconfirmed." },
    REVERTED: { description: "It is in a block of the chain, and moved nothing but its fee." },
    PENDING: { description: "It is in no block yet, or on Solana in no finalized one." },
    ORPHANED: { description: "Its block is no longer on the chain." },
    UNKNOWN: { description: "No node knows it, or its outcome." },
  } as const,
})

const AccountType = builder.objectRef<Account>("Account").implement({
  description: "An address in a transaction.",
  fields: (t) => ({
    address: t.exposeString("address", { description: "As events spell it." }),
    name: t.exposeString("name", { nullable: true, description: "From the network's `names`." }),
    url: t.exposeString("url", { nullable: true, description: "Its page in the network's explorer." }),
  }),
})

const AmountType = builder.objectRef<Amount>("Amount").implement({
  description: "An exact amount of a coin or token.",
  fields: (t) => ({
    value: t.expose("value", { type: "BigInt", description: "In the smallest unit. A loss is negative." }),
    decimals: t.exposeInt("decimals", { nullable: true, description: "Null if they are unknown." }),
    token: t.expose("token", { type: AccountType, nullable: true, description: "Null for the chain's own coin." }),
    tokenId: t.exposeString("tokenId", { nullable: true, description: "Which item of a collection it is." }),
    verified: t.exposeBoolean("verified", {
      description:
        "Whether it is the coin, a well-known token, or one in the network's `names`. Any other token can claim any symbol and any transfer.",
    }),
    text: t.exposeString("text", {
      description: "Such as `-1,500.25 USDC`. The symbol of a token that is not verified is in quotes.",
    }),
  }),
})

const ChangeType = builder.objectRef<BalanceChange>("BalanceChange").implement({
  description: "What one address gained or lost of one coin or token.",
  fields: (t) => ({
    account: t.expose("account", { type: AccountType, description: "Who gained or lost." }),
    amount: t.expose("amount", { type: AmountType, description: "The sum of its transfers. It is never zero." }),
  }),
})

const ArgumentType = builder.objectRef<DecodedCall["arguments"][number]>("CallArgument").implement({
  description: "An argument of a call, or a part of one.",
  fields: (t) => ({
    name: t.exposeString("name", { description: "Its name, or else its position, such as `#0`." }),
    value: t.exposeString("value", { description: "Worded for people. Long values are cut." }),
  }),
})

const CallType = builder.objectRef<DecodedCall>("DecodedCall").implement({
  description: "A call that the sender of a transaction makes.",
  fields: (t) => ({
    signature: t.exposeString("signature", {
      description: "Such as `transfer(address,uint256)`, or the first bytes of the input if the function is unknown.",
    }),
    summary: t.exposeString("summary", {
      nullable: true,
      description: "What it does, if the function is a standard one.",
    }),
    arguments: t.expose("arguments", { type: [ArgumentType], description: "The first 50." }),
  }),
})

const TransactionType = builder.objectRef<TransactionReport>("Transaction").implement({
  description: "What a transaction did. A field is null if it does not apply or the source cannot tell.",
  fields: (t) => ({
    hash: t.exposeString("hash", { description: "As events spell it." }),
    status: t.expose("status", { type: Status, description: "What became of it." }),
    url: t.exposeString("url", { nullable: true, description: "Its page in the network's explorer." }),
    block: t.expose("block", { type: "BigInt", nullable: true, description: "The number of its block." }),
    time: t.expose("time", { type: "DateTime", nullable: true, description: "The time of its block." }),
    from: t.expose("from", { type: AccountType, nullable: true, description: "Its sender." }),
    to: t.expose("to", {
      type: AccountType,
      nullable: true,
      description: "Its receiver, or the contract that it created.",
    }),
    sent: t.expose("sent", {
      type: AmountType,
      nullable: true,
      description: "The coins that the sender offered with it. `changes` says what moved.",
    }),
    calls: t.expose("calls", { type: [CallType], description: "None for a plain payment, and several for a batch." }),
    revertReason: t.exposeString("revertReason", { nullable: true, description: "Why it reverted." }),
    failures: t.exposeStringList("failures", {
      description:
        "What failed inside it although it succeeded, such as a Safe's payment. `notes` begin with these. It has only the failures " +
        "that a Safe, a Gnosis multisig, ERC-4337 or OpenZeppelin's forwarder logs.",
    }),
    fee: t.expose("fee", { type: AmountType, nullable: true, description: "What it cost." }),
    changes: t.expose("changes", {
      type: [ChangeType],
      description:
        "Who gained and lost what, without the fee. At most 500, with verified tokens, named addresses and large amounts first. " +
        "On EVM chains, a change without a transfer, such as a rebase or a rollup's native mint, is missing.",
    }),
    gaps: t.exposeStringList("gaps", { description: "Why `changes` may be incomplete, as when no node traces." }),
    notes: t.exposeStringList("notes", { description: "What else to know, such as why it is in no block." }),
  }),
})

const VerdictType = builder.objectRef<MonitorVerdict>("MonitorVerdict").implement({
  description: "What one monitor makes of a transaction.",
  fields: (t) => ({
    monitor: t.exposeID("monitor", { description: "The monitor's id." }),
    title: t.exposeString("title", { description: "Its title, or else its id." }),
    explanations: t.expose("explanations", { type: [ExplanationType], description: "The result of `explain`." }),
    problem: t.exposeString("problem", { nullable: true, description: "Why `explain` failed, if it did." }),
  }),
})

const VerdictsType = builder.objectRef<MonitorVerdicts>("MonitorVerdicts").implement({
  description: "What the monitors of a network make of a transaction.",
  fields: (t) => ({
    monitors: t.expose("monitors", { type: [VerdictType], description: "At most 20, in the order of their ids." }),
    total: t.exposeInt("total", { description: "How many monitors the network has." }),
    next: t.exposeID("next", { nullable: true, description: "The `after` of the next page, if there is one." }),
  }),
})

const NETWORK = { description: "The network's id." }
const HASH = { description: "The transaction's hash, or an explorer's link to it." }

builder.queryFields((t) => ({
  transaction: t.field({
    extensions: needs("operate"),
    type: TransactionType,
    description: "Reads a transaction from the network's nodes. No monitor needs to have matched it.",
    args: { network: t.arg.id(NETWORK), hash: t.arg.string(HASH) },
    resolve: (_, { network, hash }, context) =>
      readPage(
        context,
        Resources.use((resources) => resources.transaction(network, hash)),
      ),
  }),
  explainTransaction: t.field({
    extensions: needs("operate"),
    type: VerdictsType,
    description:
      "`explain` for each monitor of a network. It reads only the transaction's block; `matches(search:)` also finds a later sample that names the transaction as its cause.",
    args: {
      network: t.arg.id(NETWORK),
      hash: t.arg.string(HASH),
      after: t.arg.id({ required: false, description: "The `next` of the previous page." }),
    },
    resolve: (_, { network, hash, after }, context) =>
      readPage(
        context,
        Resources.use((resources) => resources.explainTransaction(network, hash, after ?? undefined)),
      ),
  }),
}))

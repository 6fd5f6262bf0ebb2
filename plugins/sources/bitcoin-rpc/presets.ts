import type { Inspection, MonitorDraft, Preset, PresetParameter } from "../../../core/plugin/index.ts"
import { withPayments } from "../../shared/deposit-preset.ts"
import { type Amount, draftsFrom } from "../../shared/preset-values.ts"
import { type Chain, DECIMALS } from "./chains.ts"
import { BITCOIN_DEPOSITS } from "./deposits.ts"
import { fundsLeaving } from "./funds-leaving.ts"
import { LIST, watchedBy } from "./preset-list.ts"

/** Inspects an address. It has no code and no account, so there is nothing to ask a node. */
export const inspect = (chain: Chain, address: string): Inspection<Chain> => ({
  address,
  summary: `${address} is an address of ${chain.title}.`,
  outline: `an address of ${chain.title}; its balance is not read; whoever has its keys controls it`,
  kinds: ["address"],
  proxies: [],
  abi: null,
  notes: [],
  blindSpots: [
    "Most wallets send their change to a new address, which is not watched. To watch a whole wallet, give funds-leaving a list of its addresses.",
  ],
  facts: chain,
})

const CHANGE =
  "Change that returns to a watched address looks like any other payment, so do not watch change addresses."

/** A preset for payments of at least an amount. */
const payments = (
  {
    name,
    description,
    amount,
  }: Pick<Preset, "name" | "description"> & { readonly amount: Omit<PresetParameter, "name" | "type"> },
  word: (to: string, least: Amount, unit: string) => Pick<MonitorDraft, "title" | "severity" | "message">,
): Preset<Chain> => ({
  name,
  description,
  parameters: [{ name: "amount", type: "amount", ...amount }, LIST],
  misfit: () => null,
  generate: ({ address, labels, facts }, written) =>
    draftsFrom(written, (values) => {
      const least = values.amount("amount", DECIMALS)
      if (least.value >= 2n ** 63n) values.refuse("amount", "is larger than any amount can be")
      const { idPart, label, addresses } = watchedBy(address, values, labels?.[address])
      return [
        {
          id: `${idPart}-${name}`,
          ...word(label, least, facts.unit),
          selector: { kind: "output", to: addresses, min_value: `${least.value || 1n}` },
          comments: { selector: `min_value is in the smallest unit. ${CHANGE}` },
        },
      ]
    }),
})

const plainDeposits = payments(
  {
    name: "deposits",
    description: "An address is paid.",
    amount: { description: "the smallest deposit to report, in whole coins" },
  },
  (to) => ({ title: `Deposit to ${to}`, severity: "info", message: "Deposit: {{ message.text }}" }),
)

export const PRESETS: ReadonlyArray<Preset<Chain>> = [
  fundsLeaving,
  withPayments(plainDeposits, {
    ...BITCOIN_DEPOSITS,
    isToken: () => false,
    plainId: (_, list) => `${list}-deposits`,
    coinComment: CHANGE,
  }),
  payments(
    {
      name: "large-transfer",
      description: "An address is paid at least an amount in one output.",
      amount: { description: "the smallest amount to report, in whole coins", required: true },
    },
    (to, { shown }, unit) => ({
      title: `Large transfer to ${to}`,
      severity: "warning",
      message: `{{ message.text }}. The limit is ${shown} ${unit}.`,
    }),
  ),
]

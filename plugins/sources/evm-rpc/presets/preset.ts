import {
  type MonitorDraft,
  type Preset,
  type PresetParameter,
  type Upkeep,
  shortHex,
} from "../../../../core/plugin/index.ts"
import type { Contract } from "../inspection/contract.ts"
import type { Facts, Inspected } from "../inspection/inspect.ts"
import { namesOf } from "../inspection/names.ts"
import type { Unit } from "../inspection/recognise.ts"
import { draftsFrom, type Values } from "../../../shared/preset-values.ts"
import { idPartOf } from "../selectors/watched-in.ts"
import { hasTrait, type Kind } from "../standards/index.ts"
import { lackOf } from "./events.ts"

/* What the presets have in common. */

/** A monitor whose id is still to be made. `variant` tells it from others of its preset and address. */
export type Draft = Omit<MonitorDraft, "id"> & {
  readonly variant?: string
  /** The contract that it watches, if that is another than the inspected one. */
  readonly of?: Contract
}

interface Definition extends Omit<Preset<Facts>, "parameters" | "generate"> {
  readonly parameters?: ReadonlyArray<PresetParameter>
  /** What the matches of all its drafts tell a watch. */
  readonly reveals?: Upkeep["reveals"]
  readonly generate: (
    subject: Inspected,
    values: Values,
    inspected: Readonly<Record<string, Inspected>>,
  ) => ReadonlyArray<Draft>
}

export const idPart = ({ address }: Pick<Inspected, "address">): string => idPartOf(address)

export const preset = ({ generate, parameters = [], reveals, ...rest }: Definition): Preset<Facts> => ({
  ...rest,
  parameters,
  generate: (subject, written, inspected) =>
    draftsFrom(written, (values) =>
      generate(subject, values, inspected).map(({ variant, of = subject, ...draft }) => ({
        id: [idPart(of), rest.name, variant].filter(Boolean).join("-"),
        warning: lackOf(of, draft.selector),
        ...draft,
        ...(reveals && { upkeep: { reveals, ...draft.upkeep } }),
      })),
    ),
})

export const is = ({ facts }: Contract, ...kinds: ReadonlyArray<Kind>): boolean =>
  kinds.some((kind) => facts.kinds.includes(kind))

export const isWallet = ({ facts }: Contract): boolean => hasTrait(facts, "wallet")

export const unless = (fits: boolean, { address }: Inspected, what: string): string | null =>
  fits ? null : `${address} was not recognised as ${what}`

/** Names a contract for a title, which is plain text. */
export const labelOf = ({ facts, address, labels }: Contract & Pick<Inspected, "labels">): string =>
  labels?.[address.toLowerCase()] ?? facts.name ?? namesOf({ address, facts }, [])[address] ?? shortHex(address)

/**
 * A token's symbol for a template, or "tokens". A symbol that is more than a word could be taken for code, or for a
 * part of the sentence.
 */
export const unitOf = ({ symbol }: Unit): string =>
  symbol !== null && /^\$?[A-Za-z0-9][\w.+₮-]*$/.test(symbol) ? symbol : "tokens"

/** A token's decimals. If it does not tell them, the parameter at `path` that names it is refused. */
export const decimalsOf = ({ facts, address }: Inspected, values: Values, path: string): number => {
  if (facts.decimals === null) {
    const message = `${address} does not answer decimals(), so whole tokens cannot be converted; check the address and the network`
    values.problems.push({ path, message })
  }
  return facts.decimals ?? COIN_DECIMALS
}

/** The decimals of a chain's coin. Nodes count every chain's coin in wei. */
export const COIN_DECIMALS = 18

export const DEFAULT_SENTENCE = "{{ message.text }}"

export const EVERY: PresetParameter = {
  name: "every",
  description: "how often to read the value",
  type: "duration",
  default: "60s",
}

import { byFunction } from "../wire/calls/arguments.ts"
import { QUEUE_TERMS, TERMS } from "./index.ts"
import type { EffectKind, Functions } from "./standard.ts"

/** What a call of a widely used function does. */
interface CallEffect {
  readonly kind: EffectKind
  readonly text: string
}

const ofKind = (kind: EffectKind, functions: Functions) =>
  Object.entries(functions).map(([signature, text]): [string, CallEffect] => [signature, { kind, text }])

const EFFECTS = TERMS.flatMap(({ functions = {} }) =>
  Object.entries(functions).flatMap(([kind, texts]) => ofKind(kind as EffectKind, texts)),
)

export const EFFECT_SIGNATURES = EFFECTS.map(([signature]) => signature)

/** How queues cancel calls. These are not among `EFFECT_SIGNATURES`, so the ABI of a contract with its own `cancel` comes first. */
const CANCELLATIONS = QUEUE_TERMS.flatMap(({ cancellations }) => ofKind("other", cancellations))

export const effectOf = byFunction(Object.fromEntries([...EFFECTS, ...CANCELLATIONS]))

/** The index of the argument that is an amount of a token, if the call has one. */
export const amountIndexOf = (input: string): number | undefined => {
  const [, index] = /\{(\d+):amount\}/.exec(effectOf(input)?.[1].text ?? "") ?? []
  return index === undefined ? undefined : Number(index)
}

/** The token whose amount a call names, if it does. Permit2 takes it as an argument. */
export const tokenOfCall = ({ via, to, input }: { via: string; to: string; input: string }): string | null => {
  const [signature, effect] = effectOf(input) ?? []
  if (via === "delegatecall" || input.length < 74 || !effect?.text.includes(":amount}")) return null
  return signature === "approve(address,address,uint160,uint48)" ? `0x${input.slice(34, 74)}` : to
}

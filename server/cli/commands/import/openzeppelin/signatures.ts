import { Predicate } from "effect"
import type { AbiParameter } from "viem"
import { toEventSignature, toFunctionSignature } from "viem/utils"
import { entriesOf, readJsonItem } from "../../../../../plugins/sources/evm-rpc/selectors/json-abi.ts"
import { DeclaredTypes } from "../../../../../plugins/sources/evm-rpc/selectors/parameters.ts"
import {
  type AbiItem,
  type ItemKind,
  parseSignature,
} from "../../../../../plugins/sources/evm-rpc/selectors/signatures.ts"
import { type NamedParameter, nameParameters } from "../../../../../plugins/sources/evm-rpc/wire/abi.ts"

/** An event or function with the names of its parameters. */
export interface Declaration {
  readonly name: string
  /** The canonical signature, such as `Transfer(address,address,uint256)`. */
  readonly signature: string
  /** The declaration as a selector takes it. */
  readonly text: string
  readonly parameters: ReadonlyArray<NamedParameter>
}

const listed = (parameters: ReadonlyArray<AbiParameter>): string =>
  `(${parameters
    .map((parameter) => {
      const { type, name } = parameter
      const full = "components" in parameter ? type.replace("tuple", () => listed(parameter.components)) : type
      return [full, "indexed" in parameter && "indexed", name].filter(Boolean).join(" ")
    })
    .join(", ")})`

const declarationOf = (item: AbiItem<ItemKind>): Declaration => ({
  name: item.name,
  signature: item.type === "event" ? toEventSignature(item) : toFunctionSignature(item),
  text: `${item.type} ${item.name}${listed(item.inputs)}${item.type === "event" && item.anonymous ? " anonymous" : ""}`,
  parameters: nameParameters(item.inputs),
})

/** The events or functions of a `contract_spec`. What cannot be read goes to `onProblem`. */
export const declarationsIn = (
  kind: ItemKind,
  spec: unknown,
  onProblem: (problem: string) => void,
): ReadonlyArray<Declaration> => {
  const entries = entriesOf(spec ?? [])
  const items =
    typeof entries === "string"
      ? [entries]
      : entries
          .filter(Predicate.isObject)
          .filter(({ type = "function" }) => type === kind)
          .map((entry) => readJsonItem(kind, entry))
  for (const item of items) if (typeof item === "string") onProblem(item)
  return items.flatMap((item) => (typeof item === "string" ? [] : [declarationOf(item)]))
}

/** What a signature says by itself, or null if it cannot be read. */
export const declarationBy = (kind: ItemKind, signature: string): Declaration | null => {
  const item = parseSignature(kind, `${kind} ${signature}`, new DeclaredTypes())
  return typeof item === "string" ? null : declarationOf(item)
}

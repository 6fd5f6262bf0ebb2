import { Predicate } from "effect"
import type { Problem } from "../../model/problem.ts"

/** The ABI in a file, or what to say after the file's name. */
export type AbiFile = { readonly abi: unknown } | { readonly problem: string }

type Input = Readonly<Record<string, unknown>>

/** The path in a monitor whose selector has `abi: { file }`. */
export const abiPathOf = ({ selector }: Input): string | undefined => {
  const abi = Predicate.isObject(selector) ? selector["abi"] : undefined
  const file = Predicate.isObject(abi) && Object.keys(abi).length === 1 ? abi["file"] : undefined
  return typeof file === "string" ? file : undefined
}

/** Copies the ABI that a monitor names into it. Undefined if it names none of these. */
export const withAbi = (
  input: Input,
  abis: Readonly<Record<string, AbiFile>> = {},
): { readonly input: Input } | { readonly problem: Problem } | undefined => {
  const path = abiPathOf(input)
  if (path === undefined || !Object.hasOwn(abis, path)) return undefined
  const file = abis[path]!
  return "problem" in file
    ? { problem: { path: "selector.abi.file", message: `${JSON.stringify(path)} ${file.problem}` } }
    : { input: { ...input, selector: { ...(input["selector"] as object), abi: file.abi } } }
}

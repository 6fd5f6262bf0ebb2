import { Predicate } from "effect"
import type { Problem } from "../../model/problem.ts"

/** The ABI in a file, or what to say after the file's name. */
export type AbiFile = { readonly abi: unknown } | { readonly problem: string }

type Input = Readonly<Record<string, unknown>>

/** Changes the parts of a definition that can have an `abi`: a monitor's selector, and the entries of a watch. */
const mapAbiHolders = (input: Input, change: (holder: Input, path: string) => Input): Input => {
  const at = (holder: unknown, path: string) => (Predicate.isObject(holder) ? change(holder, path) : holder)
  const { selector, addresses } = input
  return {
    ...input,
    ...(selector !== undefined && { selector: at(selector, "selector") }),
    ...(Array.isArray(addresses) && { addresses: addresses.map((entry, i) => at(entry, `addresses.${i}`)) }),
  }
}

const abiPathOf = ({ abi }: Input): string | undefined => {
  const file = Predicate.isObject(abi) && Object.keys(abi).length === 1 ? abi["file"] : undefined
  return typeof file === "string" ? file : undefined
}

/** The paths that a monitor or a watch names with `abi: { file }`. */
export const abiPathsOf = (input: Input): ReadonlyArray<string> => {
  const paths: Array<string | undefined> = []
  mapAbiHolders(input, (holder) => (paths.push(abiPathOf(holder)), holder))
  return paths.filter(Predicate.isString)
}

/** Copies the ABIs that a monitor or a watch names into it. Undefined if it names none of these. */
export const withAbis = (
  input: Input,
  abis: Readonly<Record<string, AbiFile>> = {},
): { readonly input: Input } | { readonly problems: ReadonlyArray<Problem> } | undefined => {
  if (!abiPathsOf(input).some((path) => Object.hasOwn(abis, path))) return undefined
  const problems: Array<Problem> = []
  const copied = mapAbiHolders(input, (holder, place) => {
    const path = abiPathOf(holder)
    if (path === undefined || !Object.hasOwn(abis, path)) return holder
    const file = abis[path]!
    if ("abi" in file) return { ...holder, abi: file.abi }
    problems.push({ path: `${place}.abi.file`, message: `${JSON.stringify(path)} ${file.problem}` })
    return holder
  })
  return problems.length > 0 ? { problems } : { input: copied }
}

export type ItemKind = "event" | "function"

type Item = Readonly<Record<string, unknown>>

const isItem = (value: unknown): value is Item => typeof value === "object" && value !== null

const parametersText = (parameters: unknown): string =>
  (Array.isArray(parameters) ? parameters : [])
    .filter(isItem)
    .map(({ type, components, indexed, name }) => {
      const whole = String(type).replace(/^tuple/, () => `(${parametersText(components)})`)
      return [whole, indexed === true && "indexed", name].filter(Boolean).join(" ")
    })
    .join(", ")

/** An item of an ABI as a Solidity signature. */
export const signatureOf = (item: unknown): string => {
  if (!isItem(item)) return String(item)
  const { type = "function", name, inputs, anonymous } = item
  return `${type} ${name}(${parametersText(inputs)})${anonymous === true ? " anonymous" : ""}`
}

/** One signature for each line, or for several lines if a bracket is open. */
export const splitSignatures = (text: string): ReadonlyArray<string> => {
  const signatures: Array<string> = []
  let depth = 0
  for (const line of text.replaceAll(/\/\/.*/g, "").split("\n")) {
    const joined = depth > 0 ? `${signatures.pop()} ${line}` : line
    signatures.push(joined.trim().replaceAll(/\s+/g, " ").replaceAll("( ", "(").replaceAll(" )", ")"))
    depth = Math.max(0, depth + line.split("(").length - line.split(")").length)
  }
  return signatures.filter(Boolean)
}

/** The items of an ABI in any form. Artifacts, the metadata of solc and the API of Etherscan wrap it. */
const itemsOf = (abi: unknown): ReadonlyArray<unknown> => {
  if (typeof abi === "string") return /^\s*["[{]/.test(abi) ? itemsOf(JSON.parse(abi.trim())) : splitSignatures(abi)
  if (Array.isArray(abi)) return isItem(abi[0]) && "ABI" in abi[0] ? itemsOf(abi[0]["ABI"]) : abi
  if (!isItem(abi)) return []
  const inner = abi["abi"] ?? abi["output"] ?? abi["result"]
  return inner === undefined ? [abi] : itemsOf(inner)
}

const onlyReads = (item: unknown): boolean =>
  isItem(item)
    ? ["view", "pure"].includes(String(item["stateMutability"])) || item["constant"] === true
    : /\b(view|pure)\b[^)]*(\(|$)/.test(`${item}`)

/** The events of an ABI, or the functions that change state. Null if it is broken JSON. */
export const signaturesIn = (abi: unknown, kind: ItemKind): ReadonlyArray<string> | null => {
  try {
    const all = itemsOf(abi).flatMap((item) => (onlyReads(item) ? [] : signatureOf(item).replace(/\s*[;{]$/, "")))
    return [...new Set(all.filter((signature) => signature.startsWith(`${kind} `)))].toSorted()
  } catch {
    return null
  }
}

/** The signature of a function with its results, which a read needs. */
export const viewSignatureOf = (item: unknown): string =>
  isItem(item)
    ? `${signatureOf(item)}${onlyReads(item) ? " view" : ""} returns (${parametersText(item["outputs"])})`
    : String(item)

/** The functions of an ABI that only read, and return something. */
export const viewsIn = (abi: unknown): ReadonlyArray<string> => {
  try {
    const views = itemsOf(abi)
      .filter(onlyReads)
      .map((item) => viewSignatureOf(item).replace(/\s*[;{]$/, ""))
    return [...new Set(views.filter((signature) => /^function .*\breturns ?\((?!\))/.test(signature)))].toSorted()
  } catch {
    return []
  }
}

export const nameOf = (signature: string): string => /([\w$]+)\s*\(/.exec(signature)?.[1] ?? ""

/** The inputs of a signature, also of one that is not finished. */
export const parametersOf = (signature: string): ReadonlyArray<{ readonly type: string; readonly name: string }> => {
  const parts = [""]
  let depth = 0
  for (const character of signature.replace(/^[^(]*\(?/, "")) {
    depth += Number(character === "(") - Number(character === ")")
    if (depth < 0) break
    parts.push(character === "," && depth === 0 ? "" : parts.pop() + character)
  }
  return parts.flatMap((part) => {
    const [, type, name = ""] = /^\s*(.*[\])]|\w+)(?:\s+(?:memory|calldata|payable)\b)*\s*([\w$]*)/s.exec(part) ?? []
    return type === undefined ? [] : { type, name }
  })
}

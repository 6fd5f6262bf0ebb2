import { useState } from "react"
import { useApi } from "../../../api/queries.ts"
import { Select, TextField } from "../../../ui/fields.tsx"
import { visible } from "../../../ui/values.tsx"
import { nameOf, parametersOf, viewsIn } from "../abi.ts"
import { ABI } from "../signatures-field.tsx"
import { standardFunctions } from "./standards.ts"

const OTHER = "other"

const shortly = (signature: string): string =>
  visible(
    `${nameOf(signature)}(${parametersOf(signature)
      .map(({ type }) => type)
      .join(", ")})`,
  )

interface Props {
  readonly network: string
  readonly address: string | undefined
  /** Whether the ABI is looked up at once. Otherwise that happens when the field gets the focus. */
  readonly isAutomatic: boolean
  readonly value: string
  readonly onChange: (signature: string) => void
  readonly error: string | undefined
}

/** A function to read: picked from the contract's ABI, from a pasted one or from the standards, or typed. */
export const FunctionField = ({ network, address, isAutomatic, value, onChange, error }: Props) => {
  const [isVisited, setVisited] = useState(false)
  const [isTyping, setTyping] = useState(false)
  const [pasted, setPasted] = useState<ReadonlyArray<string>>()
  const enabled = address !== undefined && (isAutomatic || isVisited)
  const lookup = useApi(ABI, { network, address: address ?? "" }, { once: true, enabled })
  const inspection = lookup.data?.inspectAddress
  const own = pasted ?? viewsIn(inspection?.abi)
  const options = [
    ...own.map((signature) => ({ value: signature, label: shortly(signature) })),
    ...standardFunctions(inspection?.kinds ?? [])
      .filter(({ signature }) => !own.includes(signature))
      .map(({ title, signature }) => ({ value: signature, label: `${title}: ${shortly(signature)}` })),
  ]
  const isOther = isTyping || (value !== "" && !options.some((option) => option.value === value))
  const write = (text: string) => {
    const views = viewsIn(text)
    const isAbi = views.length > (/^\s*[[{]/.test(text) ? 0 : 1)
    setTyping(!isAbi)
    if (isAbi) setPasted(views)
    onChange(isAbi ? "" : text)
  }
  const status = () => {
    if (pasted) return "The functions of the pasted ABI come first."
    if (lookup.isFetching) return "Looking for the contract's ABI…"
    if (lookup.error) return `The ABI could not be looked up: ${lookup.error.message}`
    return (
      inspection && visible(inspection.summary.replace(/^0x\w+/, "It")) + (inspection.abi ? "" : " No ABI was found.")
    )
  }
  return (
    <div className="schema-fields" onFocus={() => setVisited(true)}>
      <Select
        label="Function"
        description={status()}
        options={[{ value: "", label: "Choose…" }, ...options, { value: OTHER, label: "Type it, or paste an ABI…" }]}
        value={isOther ? OTHER : value}
        onChange={(chosen) => (setTyping(chosen === OTHER), chosen === OTHER || onChange(chosen))}
        error={isOther ? undefined : error}
      />
      {isOther && (
        <TextField
          label="Signature or ABI"
          isCode
          rows={2}
          placeholder="e.g. function debtOf(address user) view returns (uint256)"
          {...{ value, error }}
          onChange={write}
        />
      )}
    </div>
  )
}

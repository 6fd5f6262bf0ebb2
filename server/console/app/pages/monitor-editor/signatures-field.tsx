import { useMemo, useState } from "react"
import { graphql } from "../../api/graphql.ts"
import { useApi } from "../../api/queries.ts"
import { Button } from "../../ui/button.tsx"
import { Checkboxes, TextField } from "../../ui/fields.tsx"
import { Fold } from "../../ui/schema-form/fold.tsx"
import { visible } from "../../ui/values.tsx"
import { type ItemKind, signatureOf, signaturesIn, splitSignatures } from "./abi.ts"

export const ABI = graphql(`
  query AbiOf($network: ID!, $address: String!) {
    inspectAddress(network: $network, address: $address) {
      summary
      kinds
      abi
    }
  }
`)

const TEXTS = {
  event: ["Events", "event Transfer(address indexed from, address indexed to, uint256 value)"],
  function: ["Functions", "function transfer(address to, uint256 value)"],
} as const

/** What can be ticked for a token without a published ABI, by the kind that `inspectAddress` recognises. */
const TOKEN_ABIS: Readonly<Record<string, ReadonlyArray<string>>> = {
  erc20: [
    "event Transfer(address indexed from, address indexed to, uint256 value)",
    "event Approval(address indexed owner, address indexed spender, uint256 value)",
    "function transfer(address to, uint256 value)",
    "function transferFrom(address from, address to, uint256 value)",
    "function approve(address spender, uint256 value)",
  ],
  erc721: [
    "event Transfer(address indexed from, address indexed to, uint256 indexed tokenId)",
    "event Approval(address indexed owner, address indexed approved, uint256 indexed tokenId)",
    "event ApprovalForAll(address indexed owner, address indexed operator, bool approved)",
  ],
}

interface Props {
  readonly kind: ItemKind
  readonly network: string
  readonly address: string | undefined
  /** An address whose ABI is read only on request, so that opening a monitor asks no node. */
  readonly knownAddress: string | undefined
  readonly value: unknown
  readonly onChange: (value: string | ReadonlyArray<string> | undefined) => void
  readonly error: string | undefined
}

const Signature = ({ text }: { readonly text: string }) => {
  const [, name, rest] = /^\w+ ([^(]*)(.*)$/s.exec(visible(text))!
  return (
    <span className="code">
      {name}
      <span className="muted">{rest}</span>
    </span>
  )
}

/** Events or functions: ticked in the contract's ABI or in a pasted one, or typed. */
export const SignaturesField = ({ kind, network, address, knownAddress, value, onChange, error }: Props) => {
  const [text, setText] = useState(() => [value ?? []].flat().map(signatureOf).join("\n"))
  const [pasted, setPasted] = useState("")
  const [isAsked, setAsked] = useState(false)
  const enabled = address !== undefined && (isAsked || address !== knownAddress)
  const lookup = useApi(ABI, { network, address: address ?? "" }, { once: true, enabled })
  const inspection = lookup.data?.inspectAddress
  const standard = inspection?.kinds.map((one) => TOKEN_ABIS[one]).find(Boolean)
  const abi = pasted.trim() || (inspection?.abi ?? standard)
  const offered = useMemo(() => signaturesIn(abi, kind), [abi, kind])
  const write = (written: string) => {
    const signatures = splitSignatures(written)
    setText(written)
    onChange(signatures.length > 1 ? signatures : signatures[0])
  }
  const [title, example] = TEXTS[kind]
  const ways = standard === undefined ? "type a signature" : "tick a standard signature, type one"
  const noAbi = inspection?.abi == null ? ` No ABI was found: ${ways}, or paste the ABI.` : ""
  const unusable = offered === null ? "This is not valid JSON." : offered.length === 0 && `It has no ${kind}s.`
  return (
    <>
      {address !== undefined && (
        <div className="row editor-lookup">
          {address === knownAddress && (
            <Button isPending={lookup.isFetching} onPress={() => (isAsked ? void lookup.refetch() : setAsked(true))}>
              Look up the ABI
            </Button>
          )}
          <span className={lookup.error ? "field-error" : "hint"} role="status">
            {lookup.isFetching && "Looking for the contract's ABI…"}
            {lookup.error && `The ABI could not be looked up: ${lookup.error.message}`}
            {inspection && visible(inspection.summary.replace(/^0x\w+/, "It")) + noAbi}
          </span>
        </div>
      )}
      <Fold title="Paste an ABI">
        <div className="editor-pasted">
          <TextField
            label="Pasted ABI"
            isLabelHidden
            isCode
            rows={3}
            value={pasted}
            onChange={setPasted}
            description="An ABI, a Foundry or Hardhat artifact, or an interface. Only what you tick is saved."
            error={(pasted.trim() !== "" && unusable) || undefined}
          />
        </div>
      </Fold>
      {offered !== null && offered.length > 0 && (
        <div className="editor-abi">
          <Checkboxes
            label={`${title} of the ABI`}
            options={offered.map((signature) => ({ value: signature, label: <Signature text={signature} /> }))}
            values={splitSignatures(text)}
            onChange={(signatures) => write(signatures.join("\n"))}
          />
        </div>
      )}
      <TextField
        label={title}
        isCode
        rows={2}
        placeholder={`e.g. ${example}`}
        value={text}
        onChange={write}
        description={`One signature on each line${kind === "event" ? ", or * for every log of the address" : ""}.`}
        error={error}
      />
    </>
  )
}

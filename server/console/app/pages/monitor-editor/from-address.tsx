import { useState } from "react"
import { useApi } from "../../api/queries.ts"
import { useParameters } from "../../shell/location.ts"
import { isAddress } from "../../../../../core/base/list-text/cells.ts"
import { Button } from "../../ui/button.tsx"
import { Form, Select, TextField } from "../../ui/fields.tsx"
import { Loaded } from "../../ui/loaded.tsx"
import { trimmed } from "../../ui/schema-form/text.ts"
import { WATCHES } from "../contracts/watch.ts"
import { INSPECT, Presets, type PresetsProps } from "./presets.tsx"

interface Props extends Omit<PresetsProps, "inspection" | "watches"> {
  /** The networks whose plugin has presets. */
  readonly networks: ReadonlyArray<string>
  readonly network: string
}

/** Asks for an address, and offers the presets that fit it. */
export const FromAddress = ({ networks, network, ...props }: Props) => {
  const [{ address = "" }, setParameters] = useParameters()
  const [typed, setTyped] = useState({ address, text: address })
  const text = typed.address === address ? typed.text : address
  const query = useApi(INSPECT, { network, address }, { once: true, enabled: address !== "" })
  const watches = useApi(WATCHES, {}, { once: true })
  const inspect = (written: string) => {
    setTyped({ address: trimmed(written), text: written })
    setParameters({ network, address: trimmed(written) })
  }
  const type = (written: string) =>
    isAddress(trimmed(written)) ? inspect(written) : setTyped({ address, text: written })
  const problem = query.error?.problems.find(({ path }) => path === "address")?.message
  return (
    <div className="editor-presets">
      <Form onSubmit={() => (trimmed(text) === address && query.isError ? void query.refetch() : inspect(text))}>
        <div className="editor-address">
          <Select
            label="Network"
            options={networks.map((id) => ({ value: id, label: id }))}
            value={network}
            onChange={(id) => setParameters({ network: id })}
          />
          <TextField
            label="Address"
            isCode
            value={text}
            onChange={type}
            description="A contract or a wallet. You get the presets that fit it."
            error={trimmed(text) === address ? problem : undefined}
          />
          <Button type="submit" isPending={query.isFetching}>
            Inspect
          </Button>
        </div>
      </Form>
      {query.isFetching && (
        <p className="hint" role="status">
          Reading the address, and trying its presets on recent blocks. This can take half a minute.
        </p>
      )}
      {address !== "" && problem === undefined && (
        <Loaded query={query}>
          {({ inspectAddress }) => (
            <Loaded query={watches}>
              {(all) => <Presets key={network + address} inspection={inspectAddress} {...all} {...props} />}
            </Loaded>
          )}
        </Loaded>
      )}
    </div>
  )
}

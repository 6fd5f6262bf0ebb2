import { useMutation } from "@tanstack/react-query"
import { useState } from "react"
import { graphql } from "../../api/graphql.ts"
import { request } from "../../api/request.ts"
import { useParameters } from "../../shell/location.ts"
import { Button } from "../../ui/button.tsx"
import { Empty } from "../../ui/empty.tsx"
import { Form, Select } from "../../ui/fields.tsx"
import { Loaded } from "../../ui/loaded.tsx"
import { Notice } from "../../ui/notice.tsx"
import { Page } from "../../ui/page.tsx"
import { problemsUnder } from "../../ui/problems.ts"
import { type Plugin, usePlugins } from "../../ui/schema-form/plugins.ts"
import { SchemaField } from "../../ui/schema-form/schema-fields.tsx"
import { visible } from "../../ui/values.tsx"
import { NetworkForm } from "./form.tsx"
import { NETWORKS } from "./state.tsx"

const RECOGNISE = graphql(`
  query RecogniseNode($module: String!, $url: String!, $purpose: NetworkPurpose) {
    recogniseNode(module: $module, url: $url, purpose: $purpose) {
      id: suggestedId
      summary
      limits
      config
    }
  }
`)

const BUILT_IN = new Map([
  ["evm-rpc", "An EVM chain (evm-rpc)"],
  ["bitcoin-rpc", "Bitcoin, Litecoin or Dogecoin (bitcoin-rpc)"],
  ["solana-rpc", "Solana, experimental (solana-rpc)"],
  ["evm-mempool", "Pending EVM transactions (evm-mempool)"],
  ["http-json", "A JSON API (http-json)"],
])

const PURPOSES = [
  { value: "ALERTS", label: "Alerts: at once, and retracted after a reorg" },
  { value: "DEPOSITS", label: "Deposits: when their block is final" },
] as const

/** A source's place in the list of choices. Built-in ones come first, in the order of `BUILT_IN`. */
const rankOf = ({ name }: Plugin): number => (BUILT_IN.has(name) ? [...BUILT_IN.keys()].indexOf(name) : BUILT_IN.size)

/** Asks for a node first, if the plugin can make the config from it. */
const NewNetwork = ({ plugin: { name: module, configSchema, recognisesNodes } }: { readonly plugin: Plugin }) => {
  const [url, setUrl] = useState<unknown>()
  const [purpose, setPurpose] = useState<"ALERTS" | "DEPOSITS">("ALERTS")
  const [isByHand, setByHand] = useState(!recognisesNodes)
  const { mutate, isPending, data, error } = useMutation({
    mutationFn: () => request(RECOGNISE, { module, purpose, url: String(url ?? "") }),
    gcTime: 0,
  })
  if (isByHand) return <NetworkForm schema={configSchema} start={{ id: "", module, config: {} }} />
  if (data !== undefined) {
    const { id, summary, limits, config } = data.recogniseNode
    return (
      <>
        <Notice tone="good" title="The node answers">
          It serves {visible(summary)}
        </Notice>
        {limits.length > 0 && (
          <Notice tone="warning" title="The node has limits">
            {visible(limits.join(" "))}
          </Notice>
        )}
        <NetworkForm schema={configSchema} start={{ id, module, config }} isRecognised />
      </>
    )
  }
  return (
    <Form onSubmit={() => mutate()}>
      <Select label="What it is for" options={PURPOSES} value={purpose} onChange={setPurpose} />
      <SchemaField
        schema={{ type: "string", writeOnly: true }}
        label="Node URL"
        description="Such as https://HOST/KEY or http://USER:PASSWORD@127.0.0.1:PORT. The server asks it which chain it serves."
        isRequired
        value={url}
        onChange={setUrl}
        problems={problemsUnder(error?.problems ?? [], "url")}
      />
      {error && (
        <Notice tone="bad" title="The node was not recognised">
          {error.problems.length === 0 && error.message}
        </Notice>
      )}
      <div className="row">
        <Button type="submit" variant="primary" isPending={isPending}>
          Continue
        </Button>
        <Button variant="quiet" onPress={() => setByHand(true)}>
          Fill in the settings by hand
        </Button>
      </div>
    </Form>
  )
}

export default function NewNetworkPage() {
  const [{ module }, setParameters] = useParameters()
  return (
    <Page title="New network" parent={NETWORKS}>
      <Loaded query={usePlugins()}>
        {({ plugins }) => {
          const sources = plugins
            .filter(({ kind, error }) => kind === "source" && error === null)
            .toSorted((a, b) => Number(b.recognisesNodes) - Number(a.recognisesNodes) || rankOf(a) - rankOf(b))
          const plugin = sources.find(({ name }) => name === module) ?? sources[0]
          if (plugin === undefined) return <Empty title="No source plugin is loaded">A network needs one.</Empty>
          return (
            <div className="form">
              <Select
                label="Source"
                options={sources.map(({ name }) => ({ value: name, label: BUILT_IN.get(name) ?? name }))}
                value={plugin.name}
                onChange={(name) => setParameters({ module: name })}
              />
              <NewNetwork key={plugin.name} plugin={plugin} />
            </div>
          )
        }}
      </Loaded>
    </Page>
  )
}

import { useQuery } from "@tanstack/react-query"
import { graphql } from "../../../api/graphql.ts"
import { request } from "../../../api/request.ts"
import type { JsonObject } from "../../../ui/schema-form/schema.ts"
import { nameOf, signatureOf } from "../abi.ts"
import { addressOf } from "../draft.ts"
import type { Read } from "./read.ts"
import { UNIT_OF } from "./standards.ts"

export const SAMPLE = graphql(`
  query ReadNow($input: MonitorInput!) {
    testMonitor(input: $input) {
      event
      message {
        fields {
          name
          value
        }
      }
    }
  }
`)

export interface Sample {
  readonly reads: JsonObject
  readonly block: { readonly number: string | number }
}

/** The variables of `SAMPLE`. A sample comes with the one before it, which a node surely has if it is one block old. */
export const sampling = (network: string, reads: Readonly<Record<string, Read>>) => ({
  input: { id: "new-monitor", network, sinks: [], selector: { kind: "state", every: 1, reads } },
})

export interface Unit {
  readonly decimals?: number
  readonly unit?: string
}

const findUnit = async (network: string, contract: string, isOfAsset: boolean, signal: AbortSignal): Promise<Unit> => {
  const ask = async (address: unknown, types: Readonly<Record<string, string>>) => {
    const reads = Object.entries(types).map(([name, type]) => [
      name,
      { address, function: `function ${name}() view returns (${type})` },
    ])
    const { testMonitor } = await request(SAMPLE, sampling(network, Object.fromEntries(reads)), signal)
    return (testMonitor[0]?.event as Sample | undefined)?.reads ?? {}
  }
  const token = isOfAsset ? (await ask(contract, { asset: "address" }))["asset"] : contract
  if (token == null) return {}
  const { decimals, symbol } = await ask(token, { decimals: "uint8", symbol: "string" })
  if (decimals == null) return {}
  // The contract chooses this text, and messages will repeat it.
  const isPlain = typeof symbol === "string" && /^[\w+-]{1,16}(\.\w)?$/.test(symbol)
  return { decimals: Number(decimals), unit: isPlain ? symbol : undefined }
}

/** The unit of a standard function's result, as its contract tells it. Empty while it is unknown. */
export const useUnit = (network: string, read: Read, isWanted: boolean): Unit => {
  const address = addressOf(read)
  const whose = UNIT_OF.get(nameOf(signatureOf(read["function"] ?? "")))
  const { data } = useQuery({
    queryKey: ["unit", network, address, whose],
    queryFn: ({ signal }) => findUnit(network, address!, whose === "asset", signal),
    enabled: isWanted && address !== undefined && whose !== undefined,
    staleTime: Infinity,
  })
  return (isWanted && data) || {}
}

/* What the console calls an address. The server decides it, so that every page agrees with the messages. */
import { createContext, use, useMemo } from "react"
import { graphql } from "./graphql.ts"
import { useApi } from "./queries.ts"

const NAMES = graphql(`
  query AddressNames {
    networks {
      id
      allNames
    }
  }
`)

/** Looks up the name of an address. Without a network, it has one only if no two networks call it differently. */
type NameOf = (address: string, network?: string) => string | undefined

export const AddressNames = createContext<NameOf>(() => undefined)

export const useNameOf = (): NameOf => use(AddressNames)

/** Reads the names of all networks. The shell does that once, for all pages. */
export const useAddressNames = (): NameOf => {
  const { data } = useApi(NAMES, {})
  return useMemo(() => {
    const books = (data?.networks ?? []).map(({ id, allNames }) => ({
      id,
      names: new Map(Object.entries(allNames as Record<string, string>)),
    }))
    return (address, network) => {
      const canonical = address.startsWith("0x") ? address.toLowerCase() : address
      const asked = books.filter(({ id }) => id === (network ?? id))
      const [name, ...others] = new Set(asked.flatMap(({ names }) => names.get(canonical) || []))
      return others.length === 0 ? name : undefined
    }
  }, [data])
}

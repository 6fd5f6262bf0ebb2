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

interface Names {
  readonly nameOf: NameOf
  /** The addresses whose name contains a text, in any case. */
  readonly find: (text: string, network?: string) => ReadonlyArray<{ readonly address: string; readonly name: string }>
}

export const AddressNames = createContext<Names>({ nameOf: () => undefined, find: () => [] })

export const useNameOf = (): NameOf => use(AddressNames).nameOf

/** Reads the names of all networks. The shell does that once, for all pages. */
export const useAddressNames = (): Names => {
  const { data } = useApi(NAMES, {})
  return useMemo(() => {
    const books = (data?.networks ?? []).map(({ id, allNames }) => ({
      id,
      names: new Map(Object.entries(allNames as Record<string, string>)),
    }))
    const booksOf = (network?: string) => books.filter(({ id }) => id === (network ?? id))
    return {
      nameOf: (address, network) => {
        const canonical = address.startsWith("0x") ? address.toLowerCase() : address
        const [name, ...others] = new Set(booksOf(network).flatMap(({ names }) => names.get(canonical) || []))
        return others.length === 0 ? name : undefined
      },
      find: (text, network) => {
        const fits = ([, name]: readonly [string, string]) => name.toLowerCase().includes(text.toLowerCase())
        const found = new Map(booksOf(network).flatMap(({ names }) => names.entries().filter(fits).toArray()))
        return Array.from(found, ([address, name]) => ({ address, name }))
      },
    }
  }, [data])
}

/* Reads and changes watches. A put replaces the whole watch, so it names the revision that it starts from. */
import { graphql, type ResultOf, type VariablesOf } from "../../api/graphql.ts"

export const WATCHES = graphql(`
  query Watches {
    watches {
      id
      revision
      seed
      presets
      addresses {
        network
        address
        name
        presets
        derivedPresets
        usualPresets
        summary
        inspectedAt
        error
        notes
      }
    }
  }
`)

export const PUT_WATCH = graphql(`
  mutation PutWatch($input: WatchInput!) {
    putWatch(input: $input) {
      id
    }
  }
`)

export const CHANGE_WATCH = graphql(`
  mutation ChangeWatch($id: ID!, $add: [WatchedAddressInput!], $remove: [WatchedAddressInput!]) {
    changeWatch(id: $id, add: $add, remove: $remove) {
      id
    }
  }
`)

export type Watch = ResultOf<typeof WATCHES>["watches"][number]
export type Entry = Watch["addresses"][number]
type WatchInput = VariablesOf<typeof PUT_WATCH>["input"]

export type Values = Readonly<Record<string, string | number | ReadonlyArray<string>>>

/** Whether each preset is on, or the values with which it is, by its name. */
export type Choices = Readonly<Record<string, boolean | Values>>

/** The preset that a watch never derives. */
export const DEPOSITS = "deposits"

export const choicesOf = (part: { readonly presets: unknown } | undefined): Choices => (part?.presets ?? {}) as Choices

export const valuesOf = (choice: Choices[string] | undefined): Values => (typeof choice === "object" ? choice : {})

export const orNoChoice = (choices: Choices): Choices | null => (Object.keys(choices).length === 0 ? null : choices)

export interface Place {
  readonly network: string
  readonly address: string
}

export const isAt = (one: Place, other: Place): boolean =>
  one.network === other.network && one.address.toLowerCase() === other.address.toLowerCase()

export interface Watched {
  readonly watch: Watch
  readonly entry: Entry
}

export const findWatched = (watches: ReadonlyArray<Watch>, place: Place): Watched | undefined =>
  watches.flatMap((watch) =>
    watch.addresses.filter((entry) => isAt(entry, place)).map((entry) => ({ watch, entry })),
  )[0]

/** The input that saves a watch unchanged, from which an edit starts. */
export const watchInput = ({ id, revision, presets, addresses }: Watch): WatchInput => ({
  id,
  presets,
  addresses: addresses.map((one) => ({
    network: one.network,
    address: one.address,
    name: one.name,
    presets: one.presets,
  })),
  keepAbis: true,
  ifRevision: revision,
})

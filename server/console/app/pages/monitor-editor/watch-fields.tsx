import { useState } from "react"
import { request } from "../../api/request.ts"
import { useParameters } from "../../shell/location.ts"
import { NEW, WatchSeedNotice } from "../../ui/editing.tsx"
import { Select, TextField } from "../../ui/fields.tsx"
import {
  CHANGE_WATCH,
  type Choices,
  orNoChoice,
  type Place,
  PUT_WATCH,
  type Watch,
  WATCHES,
} from "../contracts/watch.ts"

/** The watch that gets an address, and the address's name there. */
export interface WatchChoice {
  readonly watch: string
  readonly name: string
}

/**
 * The id of the watch that the console creates if a server has none, or only those of seed files, whose next change
 * would drop the address.
 */
const OWN_WATCH = "console"

export const useTarget = (watches: ReadonlyArray<Watch>) => {
  const [{ watch }] = useParameters()
  const usual = watches.find(({ id }) => id === watch) ?? watches.find(({ seed }) => seed === null)
  return useState<WatchChoice>({ watch: usual?.id ?? OWN_WATCH, name: "" })
}

/** Adds an address to a watch, which it creates if need be. */
export const addToWatch = async ({ watch: id, name }: WatchChoice, place: Place, choices: Choices): Promise<void> => {
  const exists = (await request(WATCHES, {})).watches.some((one) => one.id === id)
  const presets = orNoChoice(choices)
  const addresses = [{ ...place, ...(name.trim() !== "" && { name: name.trim() }), ...(presets && { presets }) }]
  if (exists) await request(CHANGE_WATCH, { id, add: addresses })
  else await request(PUT_WATCH, { input: { id, addresses, ifRevision: NEW } })
}

interface Props {
  readonly watches: ReadonlyArray<Watch>
  readonly value: WatchChoice
  readonly onChange: (target: WatchChoice) => void
}

export const WatchFields = ({ watches, value, onChange }: Props) => (
  <>
    <TextField
      label="Name"
      placeholder="Optional, such as Treasury"
      description="What messages call the address."
      value={value.name}
      onChange={(name) => onChange({ ...value, name })}
    />
    {watches.length > 0 && (
      <Select
        label="Watch"
        options={[
          ...watches.map(({ id }) => ({ value: id, label: id })),
          ...(watches.some(({ id }) => id === OWN_WATCH) ? [] : [{ value: OWN_WATCH, label: `${OWN_WATCH} (new)` }]),
        ]}
        value={value.watch}
        onChange={(watch) => onChange({ ...value, watch })}
      />
    )}
    <WatchSeedNotice seed={watches.find(({ id }) => id === value.watch)?.seed} />
  </>
)

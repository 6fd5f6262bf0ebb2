import { useState } from "react"
import { useChange } from "../../api/queries.ts"
import { WithScope } from "../../shell/caller.tsx"
import { Button } from "../../ui/button.tsx"
import { ConfirmButton, Dialog } from "../../ui/dialog.tsx"
import { SeedRemains } from "../../ui/resource-actions.tsx"
import { toast } from "../../ui/toast.tsx"
import { EVERY_MONITOR, type Matcher } from "../routes/match.tsx"
import { SilenceForm } from "../silences/silence-form.tsx"
import { TuneButton } from "./tune.tsx"
import { CHANGE_WATCH, type Place, type Watch } from "./watch.ts"

export const SilenceButton = ({ title, match }: { readonly title: string; readonly match: Partial<Matcher> }) => {
  const [isOpen, setOpen] = useState(false)
  return (
    <WithScope scope="OPERATE">
      <Button aria-label={`Silence ${title}`} onPress={() => setOpen(true)}>
        Silence
      </Button>
      {isOpen && (
        <Dialog title={`Silence ${title}`} onClose={() => setOpen(false)}>
          <SilenceForm initial={{ ...EVERY_MONITOR, ...match }} onDone={() => setOpen(false)} />
        </Dialog>
      )}
    </WithScope>
  )
}

interface Props {
  readonly place: Place
  readonly title: string
  readonly watch: Watch | undefined
}

const RemoveButton = ({ place, title, watch }: Props & { readonly watch: Watch }) => {
  const change = useChange(CHANGE_WATCH)
  const remove = async () => {
    await change.mutateAsync({ id: watch.id, remove: [{ network: place.network, address: place.address }] })
    toast(`${title} is removed from the watch ${watch.id}.`)
  }
  return (
    <ConfirmButton label="Remove" aria-label={`Remove ${title}`} question={`Remove ${title}?`} onConfirm={remove}>
      <p>
        The watch {watch.id} deletes its monitors, and their open alerts are resolved. Those that it shares with other
        addresses stay, and so do monitors that no watch derives.
      </p>
      <SeedRemains seed={watch.seed} />
    </ConfirmButton>
  )
}

export const Controls = ({ place, title, watch }: Props) => (
  <div className="row">
    <WithScope scope="ADMIN">{watch && <TuneButton watch={watch.id} place={place} title={title} />}</WithScope>
    <SilenceButton title={title} match={{ addresses: [place.address], networks: [place.network] }} />
    <WithScope scope="ADMIN">{watch && <RemoveButton place={place} title={title} watch={watch} />}</WithScope>
  </div>
)

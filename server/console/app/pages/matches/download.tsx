import { useMutation } from "@tanstack/react-query"
import { useEffect, useRef, useState } from "react"
import { Button } from "../../ui/button.tsx"
import { Dialog } from "../../ui/dialog.tsx"
import { Notice } from "../../ui/notice.tsx"
import { toast } from "../../ui/toast.tsx"
import { counted } from "../../ui/values.tsx"
import { type Format, readFile } from "./files.ts"
import { History } from "./history.tsx"
import type { Selection } from "./selection.ts"

/** How long the URL of a downloaded file stays valid. Safari asks first, and reads the file only then. */
const KEPT_MS = 300_000

const save = (file: Blob, format: Format): void => {
  const href = URL.createObjectURL(file)
  const time = new Date().toISOString().slice(0, 19).replaceAll(":", "")
  Object.assign(document.createElement("a"), { href, download: `matches-${time}Z.${format}` }).click()
  setTimeout(() => URL.revokeObjectURL(href), KEPT_MS)
}

const DownloadDialog = ({ selection, onClose }: { readonly selection: Selection; readonly onClose: () => void }) => {
  const [read, setRead] = useState(0)
  const running = useRef<AbortController>(null)
  useEffect(() => () => running.current?.abort(), [])
  const { mutate, isPending, error } = useMutation({
    mutationFn: async (format: Format) => {
      setRead(0)
      running.current = new AbortController()
      const { file, count } = await readFile(selection, format, running.current.signal, setRead)
      save(file, format)
      toast(`Downloaded ${counted(count, "match", "matches")}.`)
      onClose()
    },
  })
  return (
    <Dialog title="Download matches" onClose={onClose}>
      <p>
        The file has every match that the search and the filters select, on all pages. Retracted matches are marked.
      </p>
      <p>
        <strong>An event's amounts are in the smallest unit</strong>, so 1 USDC is 1000000. The message and the column{" "}
        <code>amount</code> have whole units. Times are in UTC.
      </p>
      <p>
        Before you add up amounts, remove the rows that are <code>retracted</code> or have the status{" "}
        <code>reverted</code>. Group by <code>monitor</code>, because several monitors can report the same transfer.
        Also group by <code>asset_address</code>, because any token can claim a symbol.
      </p>
      <p>
        Each step of a loss reports all that is lost so far, so only its largest step counts. In CSV, the other steps
        have no <code>amount</code>.
      </p>
      <p className="muted">
        CSV is for spreadsheets: an apostrophe keeps long amounts exact, and text from becoming a formula. JSON has
        every value unchanged.
      </p>
      <History network={selection.network} />
      {isPending && <p role="status">Read {counted(read, "match", "matches")} so far…</p>}
      {error && (
        <Notice tone="bad" title="Nothing was downloaded">
          {error.message}
        </Notice>
      )}
      <div className="row end">
        <Button onPress={onClose}>Cancel</Button>
        <Button isPending={isPending} onPress={() => mutate("json")}>
          Save JSON
        </Button>
        <Button variant="primary" isPending={isPending} onPress={() => mutate("csv")}>
          Save CSV
        </Button>
      </div>
    </Dialog>
  )
}

export const Download = ({ selection }: { readonly selection: Selection }) => {
  const [isOpen, setOpen] = useState(false)
  return (
    <>
      <Button onPress={() => setOpen(true)}>Download</Button>
      {isOpen && <DownloadDialog selection={selection} onClose={() => setOpen(false)} />}
    </>
  )
}

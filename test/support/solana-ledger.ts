import { hash } from "node:crypto"
import { getCreateAccountInstruction, getTransferSolInstruction } from "@solana-program/system"
import * as token from "@solana-program/token"
import * as kit from "@solana/kit"
import { type Address, address, type Instruction } from "@solana/kit"
import { FailedTransactionMetadata, LiteSVM } from "litesvm"

/* Runs transactions in LiteSVM, with the real token programs, and records them in blocks as a node would. */

export const TOKEN: Address = token.TOKEN_PROGRAM_ADDRESS
export const TOKEN_2022: Address = address("TokenzQdBNbLqP5VEhdkAS6EPFLC1PHnBqCXEpPxuEb")
export const SOL = 1_000_000_000n

const base58 = (bytes: kit.ReadonlyUint8Array): string => kit.getBase58Decoder().decode(bytes)

/** The same address for the same name. Signatures are not verified, so it needs no key. */
export const addressOf = (name: string): Address => address(base58(hash("sha256", name, "buffer")))

export const signer = (of: Address): kit.TransactionSigner => kit.createNoopSigner(of)

export const memo = (text: string): Instruction => ({
  programAddress: address("MemoSq4gqABAXKb96qnH8TysNcWxMyWCqXgDLGmfcHr"),
  data: Buffer.from(text),
})

export const transferSol = (from: Address, to: Address, amount: bigint): Instruction =>
  getTransferSolInstruction({ source: signer(from), destination: to, amount })

export interface Mint {
  readonly address: Address
  readonly program: Address
  readonly decimals: number
}

export const transferTokens = (mint: Mint, source: Address, owner: Address, destination: Address, amount: bigint) =>
  token.getTransferCheckedInstruction(
    { source, mint: mint.address, destination, authority: signer(owner), amount, decimals: mint.decimals },
    { programAddress: mint.program },
  )

export const associatedAccountOf = async (owner: Address, mint: Mint): Promise<Address> =>
  (await token.findAssociatedTokenPda({ owner, mint: mint.address, tokenProgram: mint.program }))[0]

export interface RecordedTransaction {
  readonly signature: string
  /** Also those from lookup tables. */
  readonly keys: ReadonlyArray<string>
  readonly version: kit.TransactionVersion
  /** As in `getBlock`, with bigints for lamports. */
  readonly json: { readonly meta: Readonly<Record<string, unknown>>; readonly [key: string]: unknown }
}

export interface RecordedBlock {
  readonly slot: number
  readonly blockhash: string
  readonly parentSlot: number
  readonly previousBlockhash: string
  readonly blockHeight: number
  readonly blockTime: number
  readonly transactions: ReadonlyArray<RecordedTransaction>
}

interface Sending {
  readonly payer?: Address
  readonly version?: kit.TransactionVersion
  /** Addresses that the transaction takes from a lookup table. */
  readonly lookUp?: ReadonlyArray<Address>
  readonly fails?: boolean
}

export class SolanaLedger {
  readonly genesisHash: string = addressOf("genesis")
  /** Pays the fees, and is the authority of every mint. */
  readonly payer: Address = addressOf("payer")
  readonly blocks = new Map<number, RecordedBlock>()
  /** In seconds. Each slot adds one. */
  time = 1_790_000_000
  readonly #svm = new LiteSVM().withSigverify(false).withBlockhashCheck(false)
  #pending: Array<RecordedTransaction> = []
  #last: RecordedBlock | undefined
  #slot = 0
  #count = 0

  constructor() {
    this.#svm.warpToSlot(1n)
    this.setBalance(this.payer, 1_000_000n * SOL)
    this.mine()
  }

  /** The slot of the newest block. */
  get head(): number {
    return this.#last!.slot
  }

  /** Puts the transactions that were sent into a block, and returns its slot. */
  mine(): number {
    const slot = this.#slot++
    this.#last = {
      slot,
      blockhash: slot === 0 ? this.genesisHash : addressOf(`block ${slot}`),
      parentSlot: this.#last?.slot ?? 0,
      previousBlockhash: this.#last?.blockhash ?? "1".repeat(32),
      blockHeight: this.blocks.size,
      blockTime: this.time++,
      transactions: this.#pending,
    }
    this.blocks.set(slot, this.#last)
    this.#pending = []
    return slot
  }

  /** Leaves slots without a block, and returns the first. */
  skip(slots = 1): number {
    this.#slot += slots
    this.time += slots
    return this.#slot - slots
  }

  /** Without a transaction. */
  setBalance(account: Address, lamports: bigint): void {
    this.#setAccount(account, lamports, address("1".repeat(32)), new Uint8Array())
  }

  balanceOf(account: Address): bigint {
    return this.#svm.getBalance(account) ?? 0n
  }

  /** Null unless it is a token account. */
  tokensIn(account: Address): (token.Token & { readonly program: Address }) | null {
    const found = this.#svm.getAccount(account)
    if (!found.exists || ![TOKEN, TOKEN_2022].includes(found.programAddress)) return null
    // Token-2022 marks the kind of an account that has extensions.
    if (found.data.length !== 165 && found.data[165] !== 2) return null
    return { ...token.getTokenDecoder().decode(found.data), program: found.programAddress }
  }

  /** Runs a transaction for the next block, and returns its signature. */
  send(instructions: ReadonlyArray<Instruction>, sending: Sending = {}): string {
    const { payer = this.payer, version = 0, lookUp = [], fails = false } = sending
    const compiled = kit.compileTransaction(this.#message(instructions, payer, version, lookUp))
    const bytes = hash("sha512", `transaction ${this.#count++}`, "buffer")
    const signatures = Object.fromEntries(Object.keys(compiled.signatures).map((key) => [key, bytes]))
    const message = kit.getCompiledTransactionMessageDecoder().decode(compiled.messageBytes)
    const [table] = ("addressTableLookups" in message ? message.addressTableLookups : undefined) ?? []
    const writable = table?.writableIndexes.map((i) => lookUp[i]!) ?? []
    const readonly = table?.readonlyIndexes.map((i) => lookUp[i]!) ?? []
    const keys = [...message.staticAccounts, ...writable, ...readonly]
    const [preBalances, preTokenBalances] = this.#balances(keys)
    const result = this.#svm.sendTransaction({ ...compiled, signatures } as unknown as kit.Transaction)
    const hasFailed = result instanceof FailedTransactionMetadata
    if (hasFailed !== fails) throw new Error(`the transaction did not end as expected: ${result.toString()}`)
    const [postBalances, postTokenBalances] = this.#balances(keys)
    const signature = base58(bytes)
    const json = {
      version,
      meta: {
        err: hasFailed ? { InstructionError: [0, { Custom: 1 }] } : null,
        fee: preBalances.reduce((fee, before, i) => fee + before - postBalances[i]!, 0n),
        loadedAddresses: { writable, readonly },
        logMessages: (hasFailed ? result.meta() : result).logs(),
        preBalances,
        postBalances,
        preTokenBalances,
        postTokenBalances,
      },
      transaction: {
        signatures: Object.keys(signatures).map(() => signature),
        message: {
          accountKeys: message.staticAccounts,
          instructions: instructions.map(({ programAddress, accounts = [], data = new Uint8Array() }) => ({
            programIdIndex: keys.indexOf(programAddress),
            accounts: accounts.map((account) => keys.indexOf(account.address)),
            data: base58(data),
          })),
        },
      },
    }
    this.#pending.push({ signature, keys, version, json })
    return signature
  }

  /** With `feeBasisPoints`, a mint of Token-2022 that withholds this part of each transfer. */
  createMint(name: string, decimals: number, feeBasisPoints?: number): Mint {
    const at = kit.isAddress(name) ? name : addressOf(name)
    const mint = { address: at, program: feeBasisPoints === undefined ? TOKEN : TOKEN_2022, decimals }
    const config = Buffer.from([26, 0, 0, 0, 0, 0, ...Array<number>(8).fill(0xff)])
    config.writeUInt16LE(feeBasisPoints ?? 0, 4)
    const accounts = [{ address: mint.address, role: kit.AccountRole.WRITABLE }]
    this.send([
      this.#create(mint.address, mint.program, feeBasisPoints === undefined ? 82 : 278),
      ...(feeBasisPoints === undefined ? [] : [{ programAddress: TOKEN_2022, accounts, data: config }]),
      token.getInitializeMint2Instruction(
        { mint: mint.address, decimals, mintAuthority: this.payer },
        { programAddress: mint.program },
      ),
    ])
    return mint
  }

  /** The instructions that make a token account which is not the owner's standard one. */
  openAccount(account: Address, owner: Address, mint: Mint): ReadonlyArray<Instruction> {
    const initialize = token.getInitializeAccount3Instruction({ account, mint: mint.address, owner })
    return [this.#create(account, TOKEN, 165), initialize]
  }

  /** Mints tokens into the owner's standard account, which is made if need be. Returns that account. */
  async mintTo(mint: Mint, owner: Address, amount: bigint): Promise<Address> {
    const ata = await associatedAccountOf(owner, mint)
    const payer = signer(this.payer)
    this.send([
      token.getCreateAssociatedTokenIdempotentInstruction({
        payer,
        ata,
        owner,
        mint: mint.address,
        tokenProgram: mint.program,
      }),
      token.getMintToInstruction(
        { mint: mint.address, token: ata, mintAuthority: payer, amount },
        { programAddress: mint.program },
      ),
    ])
    return ata
  }

  #create(account: Address, programAddress: Address, space: number): Instruction {
    const lamports = this.#svm.minimumBalanceForRentExemption(BigInt(space))
    const [payer, newAccount] = [signer(this.payer), signer(account)]
    return getCreateAccountInstruction({ payer, newAccount, lamports, space, programAddress })
  }

  #setAccount(account: Address, lamports: bigint, programAddress: Address, data: Uint8Array): void {
    const rest = { executable: false, space: BigInt(data.length), lamports: kit.lamports(lamports) }
    this.#svm.setAccount({ address: account, programAddress, data, ...rest })
  }

  #message(
    instructions: ReadonlyArray<Instruction>,
    payer: Address,
    version: kit.TransactionVersion,
    lookUp: ReadonlyArray<Address>,
  ) {
    const message = {
      version,
      instructions,
      feePayer: { address: payer },
      lifetimeConstraint: { blockhash: this.#svm.latestBlockhash(), lastValidBlockHeight: 0n },
      ...(version === 1 && { config: { computeUnitLimit: 200_000, loadedAccountsDataSizeLimit: 2 ** 22 } }),
    } as Parameters<typeof kit.compileTransaction>[0] & { readonly version: 0 }
    if (lookUp.length === 0) return message
    const table = addressOf(`table ${this.#count}`)
    // An active table without an authority.
    const head = Buffer.alloc(56).fill(1, 0, 1).fill(0xff, 4, 12)
    const data = Buffer.concat([head, ...lookUp.map((key) => Buffer.from(kit.getAddressEncoder().encode(key)))])
    this.#setAccount(table, SOL, address("AddressLookupTab1e1111111111111111111111111"), data)
    return kit.compressTransactionMessageUsingAddressLookupTables(message, { [table]: [...lookUp] })
  }

  #balances(keys: ReadonlyArray<Address>): readonly [ReadonlyArray<bigint>, ReadonlyArray<object>] {
    // A validator records token balances only if the transaction lists a token program.
    const hasProgram = keys.includes(TOKEN) || keys.includes(TOKEN_2022)
    const tokens = keys.flatMap((key, accountIndex) => {
      const account = hasProgram ? this.tokensIn(key) : null
      if (account === null) return []
      const { mint, owner, amount, program: programId } = account
      const { decimals } = token.decodeMint(this.#svm.getAccount(mint) as kit.EncodedAccount).data
      const uiTokenAmount = { amount: `${amount}`, decimals, uiAmount: Number(amount) / 10 ** decimals }
      return [{ accountIndex, mint, owner, programId, uiTokenAmount }]
    })
    return [keys.map((key) => this.balanceOf(key)), tokens]
  }

  /** The answer to `getTokenAccountsByOwner`, from the accounts that mined transactions list. */
  tokenAccounts(owner: string, program: string): ReadonlyArray<object> {
    const keys = [...this.blocks.values()].flatMap(({ transactions }) => transactions.flatMap((one) => one.keys))
    return Array.from(new Set(keys), (key) => address(key)).flatMap((pubkey) => {
      const held = this.tokensIn(pubkey)
      return held?.owner === owner && held.program === program ? [{ pubkey, account: this.accountInfo(pubkey) }] : []
    })
  }

  /** The answer to `getAccountInfo` in the encoding `jsonParsed`, without the fields that nothing reads. */
  accountInfo(account: Address): object | null {
    const found = this.#svm.getAccount(account)
    if (!found.exists) return null
    const { programAddress: owner, executable, lamports } = found
    if (owner !== TOKEN && owner !== TOKEN_2022) return { owner, executable, lamports, data: ["", "base64"] }
    const tokens = this.tokensIn(account)
    const mint = this.#svm.getAccount(tokens?.mint ?? account) as kit.EncodedAccount
    const { decimals } = token.decodeMint(mint).data
    const parsed =
      tokens === null
        ? { type: "mint", info: { decimals } }
        : {
            type: "account",
            info: {
              mint: tokens.mint,
              owner: tokens.owner,
              ...(kit.isSome(tokens.delegate) && { delegate: tokens.delegate.value }),
              state: token.AccountState[tokens.state].toLowerCase(),
              tokenAmount: { amount: `${tokens.amount}`, decimals },
            },
          }
    return { owner, executable, data: { parsed } }
  }
}

// SPDX-License-Identifier: MIT
pragma solidity ^0.8.20;

// A small protocol for the local devnet. It has what monitors look at, and is not fit for real funds.

bytes32 constant IMPLEMENTATION_SLOT = bytes32(uint256(keccak256("eip1967.proxy.implementation")) - 1);

abstract contract Upgrades {
    event Upgraded(address indexed implementation);

    function setImplementation(address implementation) internal {
        bytes32 slot = IMPLEMENTATION_SLOT;
        assembly {
            sstore(slot, implementation)
        }
        emit Upgraded(implementation);
    }
}

/// An EIP-1967 proxy, whose implementation upgrades it.
contract Proxy is Upgrades {
    constructor(address implementation) {
        setImplementation(implementation);
    }

    fallback() external {
        bytes32 slot = IMPLEMENTATION_SLOT;
        assembly {
            calldatacopy(0, 0, calldatasize())
            let succeeded := delegatecall(gas(), sload(slot), 0, calldatasize(), 0, 0)
            returndatacopy(0, 0, returndatasize())
            if succeeded { return(0, returndatasize()) }
            revert(0, returndatasize())
        }
    }
}

abstract contract Balances {
    uint8 public constant decimals = 18;

    uint256 public totalSupply;
    mapping(address holder => uint256) public balanceOf;
    mapping(address holder => mapping(address spender => uint256)) public allowance;

    event Transfer(address indexed from, address indexed to, uint256 value);
    event Approval(address indexed owner, address indexed spender, uint256 value);

    function transfer(address to, uint256 value) external returns (bool) {
        move(msg.sender, to, value);
        return true;
    }

    function approve(address spender, uint256 value) external returns (bool) {
        allowance[msg.sender][spender] = value;
        emit Approval(msg.sender, spender, value);
        return true;
    }

    function transferFrom(address from, address to, uint256 value) external returns (bool) {
        allowance[from][msg.sender] -= value;
        move(from, to, value);
        return true;
    }

    function move(address from, address to, uint256 value) internal virtual {
        balanceOf[from] -= value;
        balanceOf[to] += value;
        emit Transfer(from, to, value);
    }

    function create(address to, uint256 value) internal {
        totalSupply += value;
        balanceOf[to] += value;
        emit Transfer(address(0), to, value);
    }
}

abstract contract Owned {
    address public owner;

    event OwnershipTransferred(address indexed previousOwner, address indexed newOwner);

    modifier onlyOwner() {
        require(msg.sender == owner, "not the owner");
        _;
    }

    /// The first owner is whoever calls first.
    function transferOwnership(address newOwner) public {
        require(msg.sender == owner || owner == address(0), "not the owner");
        emit OwnershipTransferred(owner, newOwner);
        owner = newOwner;
    }
}

/// A token whose owner can mint, pause and upgrade it.
contract Gold is Balances, Upgrades, Owned {
    string public constant name = "Devnet Gold";
    string public constant symbol = "GOLD";

    bool public paused;

    event Paused(address account);
    event Unpaused(address account);

    function upgradeTo(address implementation) external onlyOwner {
        setImplementation(implementation);
    }

    function mint(address to, uint256 value) external onlyOwner {
        create(to, value);
    }

    function setPaused(bool isPaused) external onlyOwner {
        paused = isPaused;
        if (isPaused) emit Paused(msg.sender);
        else emit Unpaused(msg.sender);
    }

    function move(address from, address to, uint256 value) internal override {
        require(!paused, "paused");
        super.move(from, to, value);
    }
}

/// The reading side of an ERC-4626 vault. Its manager holds all shares and can lose assets, and its owner can take them.
contract Vault is Balances, Owned {
    string public constant name = "Devnet Gold Vault";
    string public constant symbol = "vGOLD";

    Gold public immutable asset;
    address private immutable manager = msg.sender;

    constructor(Gold token, uint256 shares) {
        asset = token;
        create(msg.sender, shares);
    }

    function totalAssets() public view returns (uint256) {
        return asset.balanceOf(address(this));
    }

    function convertToAssets(uint256 shares) external view returns (uint256) {
        return (shares * totalAssets()) / totalSupply;
    }

    function lose(uint256 percent) external {
        require(msg.sender == manager, "not the manager");
        asset.transfer(manager, (totalAssets() * percent) / 100);
    }

    function sweep(address to) external onlyOwner {
        asset.transfer(to, totalAssets());
    }
}

/// A timelock with the main functions of Compound's. Its admin's calls wait for two days.
contract Timelock {
    uint256 public constant delay = 2 days;
    uint256 public constant GRACE_PERIOD = 14 days;

    address public immutable admin = msg.sender;
    mapping(bytes32 txHash => bool) public queuedTransactions;

    event QueueTransaction(bytes32 indexed txHash, address indexed target, uint256 value, string signature, bytes data, uint256 eta);
    event ExecuteTransaction(bytes32 indexed txHash, address indexed target, uint256 value, string signature, bytes data, uint256 eta);

    function queueTransaction(address target, uint256 value, string memory signature, bytes memory data, uint256 eta) external {
        require(msg.sender == admin && eta >= block.timestamp + delay, "not the admin, or too soon");
        bytes32 txHash = keccak256(abi.encode(target, value, signature, data, eta));
        queuedTransactions[txHash] = true;
        emit QueueTransaction(txHash, target, value, signature, data, eta);
    }

    function executeTransaction(address target, uint256 value, string memory signature, bytes memory data, uint256 eta) external payable {
        bytes32 txHash = keccak256(abi.encode(target, value, signature, data, eta));
        require(msg.sender == admin && queuedTransactions[txHash], "not the admin, or not queued");
        require(block.timestamp >= eta && block.timestamp <= eta + GRACE_PERIOD, "not due");
        delete queuedTransactions[txHash];
        emit ExecuteTransaction(txHash, target, value, signature, data, eta);
        if (bytes(signature).length > 0) data = abi.encodePacked(bytes4(keccak256(bytes(signature))), data);
        (bool succeeded, ) = target.call{value: value}(data);
        require(succeeded, "the call failed");
    }
}

/// A price feed with the functions of Chainlink's.
contract Feed {
    string public constant description = "GOLD / USD";
    uint8 public constant decimals = 8;

    address private immutable reporter = msg.sender;
    uint80 private round;
    int256 private answer;
    uint256 private updatedAt;

    event AnswerUpdated(int256 indexed current, uint256 indexed roundId, uint256 updatedAt);

    constructor(int256 price) {
        report(price);
    }

    function report(int256 price) public {
        require(msg.sender == reporter, "not the reporter");
        (answer, updatedAt) = (price, block.timestamp);
        emit AnswerUpdated(price, ++round, updatedAt);
    }

    function latestRoundData() external view returns (uint80, int256, uint256, uint256, uint80) {
        return (round, answer, updatedAt, updatedAt, round);
    }
}

/// Holds a token, and has a flaw on purpose: it pays whoever asks, and not only its owner.
contract Reserve is Owned {
    string public constant name = "Devnet Reserve";

    Balances public immutable token;

    constructor(Balances held) {
        token = held;
        transferOwnership(msg.sender);
    }

    function withdraw(uint256 percent) external {
        token.transfer(msg.sender, (token.balanceOf(address(this)) * percent) / 100);
    }
}

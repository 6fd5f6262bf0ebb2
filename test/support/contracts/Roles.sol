// SPDX-License-Identifier: MIT
pragma solidity ^0.8.24;

// Stand-ins for widely used contracts, with the same signatures.

// Maker's first contracts, which log no Rely.
contract SilentWards {
    mapping(address => uint256) public wards;

    constructor() { set(msg.sender, 1); }

    function rely(address who) external { require(wards[msg.sender] == 1); set(who, 1); }
    function deny(address who) external { require(wards[msg.sender] == 1); set(who, 0); }
    function set(address who, uint256 value) internal virtual { wards[who] = value; }
}

contract Wards is SilentWards {
    event Rely(address indexed usr);
    event Deny(address indexed usr);

    function set(address who, uint256 value) internal override {
        wards[who] = value;
        if (value == 1) emit Rely(who);
        else emit Deny(who);
    }
}

// Morpho's Vault V2.
contract MorphoVault {
    event SetOwner(address indexed newOwner);
    event SetCurator(address indexed newCurator);

    address public owner = msg.sender;
    address public curator;

    function setOwner(address next) external { require(msg.sender == owner); emit SetOwner(owner = next); }
    function setCurator(address next) external { require(msg.sender == owner); emit SetCurator(curator = next); }
    function submit(bytes calldata) external view { require(msg.sender == curator); }
}

// The owners of Coinbase's smart wallet.
contract MultiOwned {
    event AddOwner(uint256 indexed index, bytes owner);
    event RemoveOwner(uint256 indexed index, bytes owner);

    mapping(uint256 => bytes) public ownerAtIndex;
    mapping(bytes => bool) public isOwnerBytes;
    uint256 public nextOwnerIndex;

    modifier guarded() { require(isOwnerAddress(msg.sender)); _; }

    constructor() { add(abi.encode(msg.sender)); }

    function isOwnerAddress(address who) public view returns (bool) { return isOwnerBytes[abi.encode(who)]; }
    function addOwnerAddress(address who) external guarded { add(abi.encode(who)); }
    function addOwnerPublicKey(bytes32 x, bytes32 y) external guarded { add(abi.encode(x, y)); }

    function removeOwnerAtIndex(uint256 index, bytes calldata who) external guarded {
        delete ownerAtIndex[index];
        delete isOwnerBytes[who];
        emit RemoveOwner(index, who);
    }

    function add(bytes memory who) private {
        isOwnerBytes[who] = true;
        ownerAtIndex[nextOwnerIndex] = who;
        emit AddOwner(nextOwnerIndex++, who);
    }
}

// Besides its owner, it obeys a key that nothing names.
contract Backdoor {
    address public owner = msg.sender;
    address private keeper;

    constructor(address hidden) { keeper = hidden; }

    function sweep() external view { require(msg.sender == keeper); }
}

// Venus's governor, whose event also has the type of a proposal.
contract TypedGovernor {
    event ProposalCreated(uint256, address, address[], uint256[], string[], bytes[], uint256, uint256, string, uint8);

    uint256 public votingDelay = 1;
    uint256 public votingPeriod = 1;
    address[] private targets;
    bytes[] private inputs;

    function add(address target, bytes calldata input) external { targets.push(target); inputs.push(input); }

    function propose() external {
        emit ProposalCreated(1, msg.sender, targets, new uint256[](1), new string[](1), inputs, 1, 2, "Tidy up", 2);
    }
}

// The controllers of Balancer's vault and of Uniswap V2's factory.
contract Authorized {
    event AuthorizerChanged(address indexed newAuthorizer);

    address public getAuthorizer = msg.sender;
    address public feeToSetter = msg.sender;

    function setAuthorizer(address next) external { emit AuthorizerChanged(getAuthorizer = next); }
    function setFeeToSetter(address next) external { feeToSetter = next; }
}

-- Shows in Wireshark and tshark (4.0 or newer) what nodes send to each other.
-- docs/internals/wire.md says how to install it and what the bytes mean; for ZMTP see
-- rfc.zeromq.org/spec/23.
--
-- Wireshark reads a capture more than once, and not always in order. So whatever is shown for a
-- packet follows from its bytes and from `stories`, which the first reading has written in order.

local VERSION = 3
local ENVELOPE_BYTES = 72
local PIECE_BYTES = 2032
local GREETING_BYTES = 64
-- If a frame claims to be longer, its end is not waited for: that would hide all that follows.
local FRAME_BYTES_MAX = 16 * 1024 * 1024

-- ZMTP's fields are named ovid.zmtp: another dissector may have the name zmtp.
local ovid = Proto("ovid", "Ovid")
local fields = {
  greeting = ProtoField.string("ovid.zmtp.greeting", "ZMTP version"),
  mechanism = ProtoField.string("ovid.zmtp.mechanism", "Mechanism"),
  command = ProtoField.string("ovid.zmtp.command", "Command"),
  socket_type = ProtoField.string("ovid.zmtp.socket_type", "Socket type"),
  more = ProtoField.bool("ovid.zmtp.more", "More frames follow"),
  size = ProtoField.uint64("ovid.zmtp.size", "Size"),
  data = ProtoField.bytes("ovid.zmtp.data", "Contents"),

  version = ProtoField.uint16("ovid.version", "Version"),
  checksum = ProtoField.uint16("ovid.checksum", "Checksum", base.HEX),
  from = ProtoField.uint16("ovid.from", "From"),
  to = ProtoField.uint16("ovid.to", "To"),
  count = ProtoField.uint16("ovid.count", "Number of records"),
  asks = ProtoField.bool("ovid.asks", "Asks for an acknowledgement at once"),
  silent = ProtoField.uint32("ovid.silent", "Has received nothing for", base.UNIT_STRING, {" ms"}),
  session = ProtoField.string("ovid.session", "Session"),
  from_incarnation = ProtoField.uint64("ovid.session.from_incarnation", "From incarnation",
    base.HEX),
  to_incarnation = ProtoField.uint64("ovid.session.to_incarnation", "To incarnation", base.HEX),
  from_epoch = ProtoField.uint64("ovid.session.from_epoch", "From epoch", base.HEX),
  to_epoch = ProtoField.uint64("ovid.session.to_epoch", "To epoch", base.HEX),
  first = ProtoField.uint64("ovid.first", "First record"),
  last = ProtoField.uint64("ovid.last", "Last record"),
  ack = ProtoField.uint64("ovid.ack", "Acknowledges records up to"),
  sent = ProtoField.uint32("ovid.sent", "Sent", base.UNIT_STRING, {" us"}),
  echo = ProtoField.uint32("ovid.echo", "Echo", base.UNIT_STRING, {" us"}),

  hello = ProtoField.string("ovid.hello", "Greeting"),
  ping = ProtoField.none("ovid.ping", "Ping"),
  record = ProtoField.string("ovid.record", "Record"),
}
ovid.fields = fields

local function expert_info(name, text, group, severity)
  return ProtoExpert.new("ovid." .. name, text, expert.group[group], expert.severity[severity])
end
local experts = {
  bad_envelope = expert_info("bad_envelope", "Bad envelope", "MALFORMED", "ERROR"),
  bad_body = expert_info("bad_body", "Bad body", "MALFORMED", "ERROR"),
  other_version = expert_info("other_version", "Another version of Ovid", "UNDECODED", "WARN"),
  other_zmtp = expert_info("other_zmtp", "Not ZMTP 3", "UNDECODED", "WARN"),
  foreign = expert_info("foreign", "Not a message of a node", "PROTOCOL", "NOTE"),
  joined = expert_info("joined", "The connection began before the capture", "SEQUENCE", "NOTE"),
  skipped = expert_info("skipped", "No message begins here", "SEQUENCE", "NOTE"),
  cut = expert_info("cut", "The capture lacks the end", "UNDECODED", "NOTE"),
}
ovid.experts = experts

---------------------------------------------------------------------------------------------------
-- Envelope and body. Functions that return a text return why nodes drop the message.

-- The fields that are shown as they are: offset and size.
local LAYOUT = {
  {"version", 4, 2}, {"checksum", 6, 2}, {"from", 8, 2}, {"to", 10, 2}, {"count", 12, 2},
  {"from_incarnation", 16, 8}, {"to_incarnation", 24, 8}, {"from_epoch", 32, 8},
  {"to_epoch", 40, 8}, {"first", 48, 8}, {"ack", 56, 8}, {"sent", 64, 4}, {"echo", 68, 4},
}

-- CRC-16 (ITU-T V.41) of all bytes but its own.
local function checksum_of(envelope)
  local crc = 0
  for i = 1, #envelope do
    if i ~= 7 and i ~= 8 then
      crc = bit.bxor(crc, envelope:byte(i) * 256)
      for _ = 1, 8 do
        crc = crc * 2
        if crc >= 0x10000 then crc = bit.bxor(crc - 0x10000, 0x1021) end
      end
    end
  end
  return crc
end

-- Returns the values of an envelope that begins with OVID; or nil and a text.
local function add_envelope(tree, range)
  local version = range:len() >= 6 and range(4, 2):le_uint() or VERSION
  if version ~= VERSION then
    tree:add_le(fields.version, range(4, 2))
    tree:add_proto_expert_info(experts.other_version)
    return nil, ("version %d of Ovid, not %d"):format(version, VERSION)
  end
  if range:len() ~= ENVELOPE_BYTES then return nil, "envelope is not 72 bytes long" end

  local e = {}
  for _, each in ipairs(LAYOUT) do
    local name, part = each[1], range(each[2], each[3])
    e[name] = each[3] == 8 and part:le_uint64() or part:le_uint()
    tree:add_le(fields[name], part)
  end
  local marks = range(14, 2):le_uint()
  e.greeting, e.asks = marks % 2 == 1, math.floor(marks / 2) % 2 == 1
  tree:add(fields.asks, range(14, 2), e.asks)
  tree:add(fields.silent, range(14, 2), math.floor(marks / 4) * 4)
  if not e.greeting then
    -- The same text in both directions: the epoch of the lower id comes first.
    local from, to = e.from_epoch:tohex(), e.to_epoch:tohex()
    local session = e.from < e.to and from .. "-" .. to or to .. "-" .. from
    tree:add(fields.session, range(32, 16), session):set_generated()
  end

  if e.checksum ~= checksum_of(range:raw()) then return nil, "envelope has a wrong checksum" end
  if (e.greeting and e.asks) or e.greeting ~= (e.first == UInt64(0)) then
    return nil, "envelope has wrong marks"
  end
  return e
end

-- The text in a range, with ? for what cannot be shown. Wireshark's own conversion loses the end of
-- a text that is not UTF-8.
local function readable(range)
  local bytes = range:raw()
  if range:string(ENC_UTF_8) ~= bytes then bytes = bytes:gsub("[\128-\255]", "?") end
  return (bytes:gsub("%c", "?"))
end

-- Adds record k of a body, k = 0, 1, ...
local function add_record(tree, range, e, k, goes_on)
  local text, head = range:raw(), ("msg %d "):format(e.from)
  if text == ("ping %d"):format(e.from) then
    e.ping = true
    tree:add(fields.ping, range)
    return
  end
  if text:sub(1, #head) ~= head then
    return (text:find("^msg ") or text:find("^ping "))
      and "a record names another sender than the envelope" or "a record is neither ping nor msg"
  end

  local size = #text - #head
  if size > PIECE_BYTES then return "a record is longer than 2 KiB" end
  if goes_on and size ~= PIECE_BYTES then
    return "a record goes on that is not a full piece of a message"
  end
  local contents = size > 0 and readable(range(#head, size)) or ""
  if e.greeting then
    tree:add(fields.hello, range, contents)
    if k == 1 and e.hello and contents:find("^terms") then
      e.hello = e.hello .. (contents:find(" last_record=") and ", farewell" or ", terms")
      return
    end
    local nodes, grid = contents:match("^hello (%d+) ([%w._-]*)$")
    if not nodes then return "a greeting does not name a grid" end
    e.hello = ("hello, %s nodes%s"):format(nodes, grid == "" and "" or ", grid " .. grid)
    return
  end
  tree:add(fields.record, range, contents):set_text(("Record %s%s: %s"):format(
    tostring(e.first + k), goes_on and ", goes on" or "", contents))
end

-- Adds the records in tvb[at, stop), of which the capture may lack the end.
local function add_body(tree, tvb, at, stop, e, is_whole)
  local count = 0
  while at < stop do
    local size = at + 4 <= stop and tvb(at, 4):le_uint() or math.huge
    -- Two marks in the length, 2^31 and 2^15, say that the message goes on: both or none.
    local goes_on = size < math.huge and size >= 0x80000000 and size % 0x10000 >= 0x8000
    if goes_on then size = size - 0x80008000 end
    if at + 4 + size > stop then
      return is_whole and "a record is longer than the rest of the body" or nil
    end
    local wrong = add_record(tree, tvb(at + 4, size), e, count, goes_on)
    if wrong then return wrong end
    at, count = at + 4 + size, count + 1
  end
  if is_whole and (count ~= e.count or (e.ping and count ~= 1)) then
    return "the body does not have the number of records that the envelope states"
  end
end

-- `1 -> 0  records 5..7, ack 12`
local function summary_of(e)
  if e.greeting then return ("%d -> %d  %s"):format(e.from, e.to, e.hello or "hello") end
  local what = "record " .. tostring(e.first)
  if e.ping then
    what = "ping"
  elseif e.count ~= 1 then
    what = ("records %s..%s"):format(tostring(e.first), tostring(e.first + e.count - 1))
  end
  return ("%d -> %d  %s, ack %s%s"):format(e.from, e.to, what, tostring(e.ack),
    e.asks and ", asks" or "")
end

---------------------------------------------------------------------------------------------------
-- ZMTP: a greeting, then frames. A frame has flags, its size in 1 or 8 bytes, and contents. Most
-- functions below return what the Info column says.

-- The frames of the command or message at `at`, where it stops, and how many bytes it lacks. That
-- must be exact, or DESEGMENT_ONE_MORE_SEGMENT: if it is too few, Wireshark shows nothing when it
-- reads the packet again. Nil if this is not ZMTP.
local function frames_at(tvb, at)
  local frames = {}
  repeat
    local there = tvb:len() - at
    local flags = there > 0 and tvb(at, 1):uint() or 0
    local head = math.floor(flags / 2) % 2 == 1 and 9 or 2
    if flags > 7 then return nil end
    if there < head then return frames, tvb:len(), DESEGMENT_ONE_MORE_SEGMENT end
    local size = head == 9 and tvb(at + 1, 8):uint64():tonumber() or tvb(at + 1, 1):uint()
    if size > FRAME_BYTES_MAX then return nil end
    size = math.floor(size)  -- tonumber() returns a float in Lua 5.4; offsets must be integers
    local more, first = flags % 2 == 1, at + head
    local there_to = math.min(first + size, tvb:len())
    frames[#frames + 1] = {all = tvb(at, there_to - at), contents = tvb(first, there_to - first),
      first = first, size = size, more = more, is_command = flags >= 4}
    at = at + head + size
    if at > tvb:len() then
      return frames, tvb:len(), more and DESEGMENT_ONE_MORE_SEGMENT or at - tvb:len()
    end
  until not more
  return frames, at, 0
end

local function add_frame(tree, frame, name)
  local item = tree:add(frame.all, name)
  item:add(fields.more, frame.all(0, 1), frame.more)
  item:add(fields.size, frame.all(1, 1), UInt64(frame.size))
  return item
end

local function printable(text)
  return (text:gsub("[^%w%p ]", "?"))
end

local function add_greeting(tree, range)
  local major, minor = range(10, 1):uint(), range(11, 1):uint()
  if major < 3 then
    tree:add_proto_expert_info(experts.other_zmtp)
    return "greeting, older than ZMTP 3"
  end
  local mechanism = printable(range(12, 20):raw():match("^[^\0]*"))
  tree:add(fields.greeting, range(10, 2), ("%d.%d"):format(major, minor))
  tree:add(fields.mechanism, range(12, 20), mechanism)
  return ("greeting, ZMTP %d.%d, %s"):format(major, minor, mechanism)
end

local function add_command(tree, frame)
  local item, bytes = add_frame(tree, frame, "Command"), frame.contents:raw()
  local name = printable(bytes:sub(2, 1 + (bytes:byte() or 0)))  -- its size comes first
  item:add(fields.command, frame.contents, name)
  local socket_type = bytes:match("Socket%-Type\0\0\0.(%u+)")
  if not socket_type then return name end
  item:add(fields.socket_type, frame.contents, socket_type)
  return name .. " " .. socket_type
end

local function add_foreign_message(tree, frames)
  for _, frame in ipairs(frames) do
    add_frame(tree, frame, "Frame"):add(fields.data, frame.contents)
  end
  tree:add_proto_expert_info(experts.foreign, "envelope does not begin with OVID")
  return ("message of %d frames, not of a node"):format(#frames)
end

local function add_message(tree, tvb, frames, is_whole)
  local head, body = frames[1], frames[2]
  local envelope = add_frame(tree, head, "Envelope")
  local e, wrong = add_envelope(envelope, head.contents)
  if e and is_whole and #frames ~= 2 then
    e, wrong = nil, ("a message of %d frames, not 2"):format(#frames)
  end
  if not e then
    envelope:add_proto_expert_info(experts.bad_envelope, wrong)
    return "dropped: " .. wrong
  end

  local records = add_frame(tree, body, "Body")
  wrong = add_body(records, tvb, body.first, body.first + body.contents:len(), e, is_whole)
  if wrong then
    records:add_proto_expert_info(experts.bad_body, wrong)
    return ("%d -> %d  dropped: %s"):format(e.from, e.to, wrong)
  end
  if not e.greeting and not e.ping then
    envelope:add(fields.last, head.contents(48, 8), e.first + e.count - 1):set_generated()
  end
  return summary_of(e)
end

---------------------------------------------------------------------------------------------------
-- Where messages begin. Wireshark hands over the bytes of a connection in order, and again those
-- that were left for later. But a connection can be older than the capture, and a capture can have
-- gaps: then the bytes begin anywhere, for example within a text.

-- What is known of each direction of a connection, by addresses and ports. The newest comes last,
-- as ports are used again. Numbers are those of packets:
--   since     the first with a greeting or, if there was none, with an envelope
--   greeted   whether there was a greeting
--   talks     the first with an envelope, if there is one
local stories = {}

function ovid.init()
  stories = {}
end

local function story_of(pinfo)
  local key = ("%s %d %s %d"):format(tostring(pinfo.src), pinfo.src_port, tostring(pinfo.dst),
    pinfo.dst_port)
  stories[key] = stories[key] or {}
  local all = stories[key]
  for i = #all, 1, -1 do
    if all[i].since <= pinfo.number then return all[i], all end
  end
  return nil, all
end

-- Notes that there is a greeting or an envelope, and returns the story.
local function note(pinfo, greeted)
  local story, all = story_of(pinfo)
  if pinfo.visited then return story end
  if greeted or not story then
    story = {since = pinfo.number, greeted = greeted}
    all[#all + 1] = story
  end
  if not greeted then story.talks = story.talks or pinfo.number end
  return story
end

-- Whether a greeting or an envelope begins at `at`. Only its first bytes may be there.
local function is_greeting(bytes, at)
  return bytes:sub(at + 1, at + 10):find("^\255.?.?.?.?.?.?.?.?\127?$")
end

local function is_envelope(bytes, at)
  return bytes:sub(at + 1, at + 6):find("^[\0\1].?O?V?I?D?$")
end

-- The first place from `at` on where something begins; nil if there is none. After a greeting that
-- is `at`, whatever follows. Once nodes talk, only an envelope is certain to be no part of a text.
local function beginning_from(bytes, at, pinfo)
  local story = story_of(pinfo)
  local trusted = story and story.greeted and (story.talks or pinfo.number) >= pinfo.number
  if trusted or is_greeting(bytes, at) or is_envelope(bytes, at) then return at end
  local found = bytes:find("\1\72OVID", at + 1, true)
  return found and found - 1
end

---------------------------------------------------------------------------------------------------
-- The dissector

local function show(pinfo, item, protocol, text)
  item:append_text(", " .. text)
  pinfo.cols.protocol = protocol
  local follows = tostring(pinfo.cols.info):find("%S$")
  pinfo.cols.info:append((follows and " | " or "") .. text)
  pinfo.cols.info:fence()
end

local function show_unread(pinfo, tree, range, why)
  local item = tree:add(ovid, range)
  item:add_proto_expert_info(why)
  show(pinfo, item, "Ovid", ("%d bytes %s"):format(range:len(),
    why == experts.cut and "of a message whose end is missing" or "in which no message begins"))
end

local function show_greeting(tvb, pinfo, tree, at)
  local there = tvb:len() - at  -- ZMTP 2 has a shorter greeting, and the same frames
  if there < 11 then return nil, DESEGMENT_ONE_MORE_SEGMENT end
  local size = tvb(at + 10, 1):uint() < 3 and 12 or GREETING_BYTES
  if there < size then return nil, size - there end
  local item = tree:add(ovid, tvb(at, size))
  note(pinfo, true)
  show(pinfo, item, "ZMTP", add_greeting(item, tvb(at, size)))
  return at + size
end

-- Shows the greeting, command or message at `at`, and returns where it stops; nil if it cannot be
-- read, and then how many bytes it lacks, if that is why.
local function show_next(tvb, pinfo, tree, at, bytes)
  if is_greeting(bytes, at) then return show_greeting(tvb, pinfo, tree, at) end
  local frames, stop, lacks = frames_at(tvb, at)
  if not frames then return nil end
  if lacks > 0 and (pinfo.can_desegment > 0 or #frames < 2) then return nil, lacks end

  local item = tree:add(ovid, tvb(at, stop - at))
  if lacks > 0 then item:add_proto_expert_info(experts.cut) end
  if frames[1].is_command then
    show(pinfo, item, "ZMTP", add_command(item, frames[1]))
  elseif frames[1].contents:raw():sub(1, 4) == "OVID" then
    local story = note(pinfo, false)
    if story.since == pinfo.number and not story.greeted then
      item:add_proto_expert_info(experts.joined)
    end
    show(pinfo, item, "Ovid", add_message(item, tvb, frames, lacks == 0))
  else
    show(pinfo, item, "ZMTP", add_foreign_message(item, frames))
  end
  return stop
end

-- The dissectors that had our ports before, by port. They get the connections that are not ours.
local others = {}

local function leave_to_others(tvb, pinfo, tree)
  local other = others[pinfo.match_uint]
  if not other then return 0 end
  pinfo.can_desegment = pinfo.can_desegment + 1  -- each call of a dissector takes 1 away
  return other:call(tvb, pinfo, tree)
end

function ovid.dissector(tvb, pinfo, tree)
  local bytes, at = tvb:raw(), 0
  while at < tvb:len() do
    local from = beginning_from(bytes, at, pinfo)
    if not from and not story_of(pinfo) then return leave_to_others(tvb, pinfo, tree) end
    if at == 0 then pinfo.cols.info:clear() end
    if from ~= at then
      show_unread(pinfo, tree, tvb(at, (from or tvb:len()) - at), experts.skipped)
    end
    if not from then break end

    local stop, lacks = show_next(tvb, pinfo, tree, from, bytes)
    if lacks and pinfo.can_desegment > 0 then
      pinfo.desegment_offset, pinfo.desegment_len = from, lacks
      break
    end
    if not stop then
      show_unread(pinfo, tree, tvb(from), lacks and experts.cut or experts.skipped)
      break
    end
    at = stop
  end
  return tvb:len()
end

local tcp_ports = DissectorTable.get("tcp.port")
local claimed

-- `ports` is a text such as 3000-3999,20000.
local function claim(ports)
  if claimed then tcp_ports:remove(claimed, ovid) end
  for port, other in pairs(others) do tcp_ports:add(port, other) end
  claimed, others = ports, {}
  for first, last in ports:gmatch("(%d+)%-?(%d*)") do
    for port = tonumber(first), tonumber(last) or tonumber(first) do
      others[port] = tcp_ports:get_dissector(port)
    end
  end
  tcp_ports:add(ports, ovid)
end

ovid.prefs.ports = Pref.range("Ports", "3000-3999", "Where nodes listen for their peers", 65535)

function ovid.prefs_changed()
  if ovid.prefs.ports ~= claimed then claim(ovid.prefs.ports) end
end

claim(ovid.prefs.ports)
